"""The scenarios with which check.py tests the sweep."""

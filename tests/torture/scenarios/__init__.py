"""Each file here has the SCENARIOS of one subject."""

#!/bin/sh
# Run the contract suite of calls and streams once more between librpcrt-http's two
# ends, a server at http:// and a channel to it: by grpc://, connects:// and connect://.
#   sh tests/contract/over_http.sh PROGRAM
set -u
export MATRIX=all
failed=0
# Left out is what HTTP can't know, limits and kinds of methods of the other side before
# it says so; and other libraries take memory for each call.
skip='of_the_runtime_heed_the_limit_of_the_client|of_the_runtime_refuse_another_kind_of_call'
skip="$skip|ends_at_its_own_message_above_the_limit|of_another_kind_than_the_servers_is_refused"
skip="$skip|is_told_of_calls_without_memory|takes_no_memory_for_a_call"
BED_HTTP=grpc "$1" --filter "*/!($skip)_tcp" || failed=1

# With TLS the server chooses HTTP/2 for Connect, too. Its details are messages, not any
# bytes.
skip="$skip|carries_code_text_details_and_metadata_of_a_failure"
skip="$skip|of_a_handler_arrive_with_text_and_details"
BED_HTTP=connect+proto "$1" --filter "*/!($skip)_tls" || failed=1

# JSON is larger than what it stands for.
skip="$skip|carries_messages_up_to_the_limit"
skip="$skip|carries_messages_of_any_size_up_to_the_limit|ends_at_a_message_above_the_limit"
# HTTP/1.1 has no streams both ways, which these use, and TCP holds more than a window.
skip="$skip|goes_on_after_the_client_has_sent_all|has_headers_and_trailers"
skip="$skip|may_be_empty_or_made_of_empty_messages|of_both_answers_each_message"
skip="$skip|that_the_server_ends_early_takes_no_more|may_be_left_and_used_again"
skip="$skip|by_cancel_wakes_a_handler_that_waits|by_free_is_a_cancel"
skip="$skip|by_its_deadline_is_told_to_both|comes_when_draining_has_taken_too_long"
skip="$skip|is_waited_for_by_a_server_that_drains|of_a_handler_stream_after_it_has_returned"
skip="$skip|one_sends_while_another_receives|of_a_handler_need_not_wait"
skip="$skip|converses_in_both_directions"
suites='async|call|hedge|once|process|queue|queue_dispatch|queue_held|queue_stream|retry|server'
suites="$suites|stream|stream_call|stream_end|stream_threads|tls|trace|wait"
BED_HTTP=connect "$1" --filter "@($suites)/!($skip)_tcp" || failed=1
exit "$failed"

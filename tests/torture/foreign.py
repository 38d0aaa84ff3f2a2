"""Recognise the causes inside other libraries. rpcrt/README.md must name each of them."""
import re

from run import Run, Wrong


def is_foreign(run: Run, wrong: Wrong) -> bool:
    modules = re.sub(r'[.+]\S*', '', run.control.fault_trace())
    if wrong.verdict == 'dead':
        # OpenSSL sets itself up under pthread_once(), the frame in libc, so it never tries again.
        return bool(re.match(r'(lib(crypto|ssl) )+(libc )+lib(crypto|ssl) ', modules))
    # OpenSSL and dlopen() lose memory if they fail halfway. A leak in our own error path still
    # shows when their first allocation fails.
    return (wrong.verdict == 'leak' and 'leak of' in wrong.seen and run.fault is not None and run.fault.nth > 1
            and modules.startswith(('libcrypto', 'ld-')))

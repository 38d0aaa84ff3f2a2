"""Recognise the causes inside other libraries. rpcrt/README.md must name each of them."""
import re


def is_foreign(verdict: str, seen: str, fault_trace: str) -> bool:
    modules = re.sub(r'[.+]\S*', '', fault_trace)
    # OpenSSL sets itself up under pthread_once(), the frame in libc, so it never tries again.
    if re.match(r'(lib(crypto|ssl) )+(libc )+lib(crypto|ssl) ', modules):
        return verdict == 'dead'
    # glibc loses a few bytes in a dlopen() that fails.
    return modules.startswith('ld-') and verdict == 'leak' and 'Direct leak' in seen

// Right tests in C++, with the standard library and exceptions.
#include "calc.h"
#include <criterion/new/assert.h>
#include <criterion/parameterized.h>
#include <criterion/redirect.h>
#include <criterion/theories.h>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

static const std::vector<std::string> names{"a long name that needs the heap", "b"};
Test(cpp, strings) { cr_assert(eq(str, std::to_string(add(serve(), 1, 1)), "2")); cr_assert(eq(sz, names.size(), 2)); }
Test(cpp, throws) { add(serve(), 1, 1); cr_assert(throw(std::runtime_error, throw std::runtime_error("x"))); }
Test(cpp, thread) { rpcrt_call *call = serve(); std::thread([&] { cr_assert(eq(i64, add(call, 1, 1), 2)); }).join(); }
Test(cpp, negated) { cr_assert(not(eq(i64, add(serve(), 1, 2), 4))); }
Test(cpp, redirects, .init = cr_redirect_stdout) { std::cout << add(serve(), 1, 1) << std::flush; cr_assert_stdout_eq_str("2"); }
Test(cpp, reads) { auto &in = criterion::get_redirected_cin(); in << "4\n"; in.close(); int n; std::cin >> n; cr_assert(eq(i64, add(serve(), n, 1), 5)); }
Test(cpp, logs) { criterion::logging::info << add(serve(), 1, 1) << std::flush; }
Test(cpp, skips) { std::string held(100, 'x'); cr_skip_test("%zu", held.size()); }
ParameterizedTestParameters(cpp, rows) { static criterion::parameters<int> rows{1, 2, 3}; return rows; }
ParameterizedTest(int *n, cpp, rows) { cr_assert(eq(i64, add(serve(), *n, 0), *n)); }
TheoryDataPoints(cpp, theory) = {DataPoints(int, 0, 1, 2)};
Theory((int n), cpp, theory) { cr_assume(n > 0); cr_assert(eq(i64, add(serve(), n, 0), n)); rpcrt_test_end(); }

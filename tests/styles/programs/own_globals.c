/* A part of the product under test, which includes nothing of rpcrt. */
long times[8] = {1};
const char *popen = "the shop is open", *pclose = "the shop is closed";

/*
 * The cores that a process may use, by its affinity and its cgroups.
 */
#include "core/cgroup.h"
#include "rpcrt/cores/machine.h"

#include <criterion/criterion.h>

#define SELF "/proc/self/cgroup"
#define V2 "/sys/fs/cgroup"
#define V1 "/sys/fs/cgroup/cpu"

static void
on_128_cores(void)
{
    machine_set_cores(128);
}

TestSuite(quota, .init = on_128_cores, .timeout = 30);

Test(quota, without_cgroups_affinity_counts)
{
    cr_assert_eq(rpcrt__count_cores(), 128);
    machine_set_cores(1);
    cr_assert_eq(rpcrt__count_cores(), 1);
}

Test(quota, a_container_has_its_cgroup_as_the_root)
{
    machine_add_file(SELF, "0::/\n");
    machine_add_file(V2 "/cpu.max", "450000 100000\n");
    cr_assert_eq(rpcrt__count_cores(), 5);
    machine_set_cores(3);
    cr_assert_eq(rpcrt__count_cores(), 3);
}

Test(quota, the_smallest_quota_of_all_ancestors_counts)
{
    machine_add_file(SELF, "0::/pods/shop/main\n");
    machine_add_file(V2 "/pods/shop/main/cpu.max", "max 100000\n");
    machine_add_file(V2 "/pods/shop/cpu.max", "300000 50000\n");
    machine_add_file(V2 "/pods/cpu.max", "1600000 100000\n");
    cr_assert_eq(rpcrt__count_cores(), 6);
}

Test(quota, a_small_quota_leaves_two_cores)
{
    machine_add_file(V2 "/cpu.max", "1000 100000\n");
    cr_assert_eq(rpcrt__count_cores(), 2);
}

Test(quota, v1_is_found_among_other_controllers)
{
    machine_add_file(SELF, "5:cpuset:/other\n4:cpuacct,cpu:/a:b/shop\n0::/\n");
    machine_add_file(V1 "/other/cpu.cfs_quota_us", "300000\n");
    machine_add_file(V1 "/other/cpu.cfs_period_us", "100000\n");
    machine_add_file(V1 "/a:b/shop/cpu.cfs_quota_us", "800000\n");
    machine_add_file(V1 "/a:b/shop/cpu.cfs_period_us", "100000\n");
    machine_add_file(V1 "/cpu.cfs_quota_us", "-1\n");
    machine_add_file(V1 "/cpu.cfs_period_us", "100000\n");
    cr_assert_eq(rpcrt__count_cores(), 8);
}

Test(quota, a_v1_container_sees_the_path_of_its_host)
{
    machine_add_file(SELF, "3:cpu,cpuacct:/docker/0123abcd\n");
    machine_add_file(V1 "/cpu.cfs_quota_us", "400000\n");
    machine_add_file(V1 "/cpu.cfs_period_us", "100000\n");
    cr_assert_eq(rpcrt__count_cores(), 4);
}

Test(quota, malformed_files_set_no_limit)
{
    machine_add_file(SELF, "\n:\ncpu\n1:cpu\n2:cpu,\n0::/a\n");
    machine_add_file(V2 "/a/cpu.max", "400000 0\n");
    machine_add_file(V2 "/cpu.max", "");
    machine_add_file(V1 "/cpu.cfs_quota_us", "400000\n");
    cr_assert_eq(rpcrt__count_cores(), 128);
}

Test(quota, memory_is_that_of_the_own_cgroup)
{
    machine_add_file(SELF, "1:name=systemd:/old\n0::/shop\n");
    cr_assert_eq(rpcrt__cgroup_memory_max(), 0);
    machine_add_file(V2 "/shop/memory.max", "8589934592\n");
    cr_assert_eq(rpcrt__cgroup_memory_max(), UINT64_C(8) << 30);
}

#include "payment/service.h"

#include "common/ids.h"

/* So many fit between two milliseconds. */
#define ORDERS_A_MS 4096

int64_t
pay_service_now_ms(const struct pay_service *service)
{
    return service->clock == NULL ? common_now_ms()
                                  : service->clock(service->clock_arg);
}

int64_t
pay_service_order(struct pay_service *service, int64_t now_ms)
{
    long long last = atomic_load(&service->order);
    long long next;

    do {
        next = (long long)now_ms * ORDERS_A_MS;
        if (next <= last) {
            next = last + 1;
        }
    } while (!atomic_compare_exchange_weak(&service->order, &last, next));
    return next;
}

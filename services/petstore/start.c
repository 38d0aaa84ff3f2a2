#include "petstore/start.h"
#include "common/currency.h"
#include "petstore/clock.h"
#include "petstore/record.pb-c.h"
#include "petstore/roster.h"
#include "petstore/session.h"
#include "petstore/staff.h"

#include <string.h>

static enum rpcrt_code
currency_fix(struct common_work *work, void *arg,
             struct common_error *ret_error)
{
    const struct shop_service *service = arg;
    Petstore__Record__Shop fresh = PETSTORE__RECORD__SHOP__INIT;
    const Petstore__Record__Shop *shop;
    struct common_record record;

    common_read(work, "shop", &petstore__record__shop__descriptor, &record);
    if (common_read_now(work) != RPCRT_OK) {
        return common_work_error(work, "reading the shop's record", ret_error);
    }
    shop = (const Petstore__Record__Shop *)record.message;
    if (shop != NULL &&
        strcmp(shop->currency, service->options.currency) != 0) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "the currency of this shop is %.8s since its "
                                "first start: it can't become %.8s",
                                shop->currency, service->options.currency);
    }
    if (shop != NULL) {
        return RPCRT_OK;
    }
    fresh.currency = service->options.currency;
    common_expect(work, &record);
    common_put(work, record.key, &fresh.base);
    return common_commit(work) == RPCRT_OK
               ? RPCRT_OK
               : common_work_error(work, "writing the shop's record",
                                   ret_error);
}

enum rpcrt_code
shop_start(struct shop_service *service, const char *staff_file,
           struct common_error *ret_error)
{
    struct shop_staff *staff = NULL;
    enum rpcrt_code code = RPCRT_OK;

    if (!common_currency_ok(service->options.currency)) {
        return common_error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            "the currency '%.8s' is not a current ISO 4217 code",
            service->options.currency);
    }
    if (staff_file != NULL) {
        code = shop_staff_open(staff_file, ret_error, &staff);
    }
    if (code != RPCRT_OK) {
        return code; /* a bad staff file mustn't fix the currency */
    }
    if (staff != NULL) {
        shop_staff_warn(staff, service->log);
        service->roster = shop_roster_new(staff);
        if (service->roster == NULL) {
            shop_staff_close(staff);
            return common_error_no_memory(ret_error);
        }
    }
    code = common_store_update(service->store, "start", currency_fix, service,
                               ret_error);
    if (code == RPCRT_OK && staff != NULL) {
        code = shop_staff_apply(service, ret_error);
    }
    if (code == RPCRT_OK) {
        shop_clock_poll(service);
        shop_sessions_check_clock(service);
    }
    return code;
}

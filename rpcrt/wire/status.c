#include "wire/status.h"

#include "wire/little_endian.h"

uint8_t *
rpcrt__put_status(uint8_t *at, const struct rpcrt__status *status)
{
    *at++ = status->code;
    *at++ = status->origin;
    at = rpcrt__put_u16(at, status->n_metadata);
    at = rpcrt__put_u32(at, status->text_size);
    at = rpcrt__put_u32(at, status->metadata_size);
    return rpcrt__put_u32(at, status->details_size);
}

void
rpcrt__read_status(const uint8_t *at, struct rpcrt__status *ret_status)
{
    ret_status->code = at[0];
    ret_status->origin = at[1];
    ret_status->n_metadata = rpcrt__get_u16(at + 2);
    ret_status->text_size = rpcrt__get_u32(at + 4);
    ret_status->metadata_size = rpcrt__get_u32(at + 8);
    ret_status->details_size = rpcrt__get_u32(at + 12);
    ret_status->text = at + RPCRT__STATUS_SIZE;
    ret_status->metadata = ret_status->text + ret_status->text_size;
    ret_status->details = ret_status->metadata + ret_status->metadata_size;
}

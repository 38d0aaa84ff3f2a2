/*
 * protobuf C++ at its best: messages are in an arena whose first block holds them whole, and the
 * output string keeps its capacity.
 */
#include "bench/shapes/codec.h"

#include "shapes.pb.h"
#ifndef OTHER_SCHEMA
#include "bench/shapes/rebuild_cpp.h"
#endif

#include <google/protobuf/util/json_util.h>
#include <optional>

namespace protobuf = google::protobuf;

namespace
{

alignas(16) char block[16 << 20];
std::optional<protobuf::Arena> loaded_arena;
shapes::Box *loaded;
std::string output;

bool
read(enum codec_operation operation, const struct codec_input *input,
     bool wants_result)
{
    protobuf::Arena arena(block, sizeof block);
    shapes::Box *box = loaded->New(&arena);
    bool ok = operation == CODEC_DECODE
                  ? box->ParseFromArray(input->binary.data, input->binary.size)
                  : protobuf::util::JsonStringToMessage(
                        {input->json.data, input->json.size}, box)
                        .ok();

    return ok && (!wants_result || box->SerializeToString(&output));
}

bool
fill(enum codec_operation operation, bool wants_result)
{
    protobuf::Arena arena(block, sizeof block);
    shapes::Box *box = loaded->New(&arena);

    if (operation == CODEC_COPY) {
        box->CopyFrom(*loaded);
    } else {
#ifndef OTHER_SCHEMA
        rebuild(box, *loaded);
#endif
    }
    return !wants_result || box->SerializeToString(&output);
}

} // namespace

const char *
codec_name(void)
{
    static const std::string name =
        "C++ " + std::to_string(GOOGLE_PROTOBUF_VERSION / 1000000) + "." +
        std::to_string(GOOGLE_PROTOBUF_VERSION / 1000 % 1000) + "." +
        std::to_string(GOOGLE_PROTOBUF_VERSION % 1000);

    return name.c_str();
}

bool
codec_load(const struct codec_input *input)
{
    loaded_arena.emplace();
    loaded = shapes::Box::default_instance().New(&*loaded_arena);
    return loaded->ParseFromArray(input->binary.data, input->binary.size);
}

bool
codec_run(enum codec_operation operation, const struct codec_input *input,
          const char *result_path)
{
    bool ok;

    if (operation == CODEC_DECODE || operation == CODEC_PARSE) {
        ok = read(operation, input, result_path != nullptr);
    } else if (operation == CODEC_COPY || operation == CODEC_BUILD) {
        ok = fill(operation, result_path != nullptr);
    } else if (operation == CODEC_PRINT) {
        output.clear();
        ok = protobuf::util::MessageToJsonString(*loaded, &output).ok();
    } else {
        ok = loaded->SerializeToString(&output);
    }
    if (ok && result_path != nullptr) {
        file_write(result_path, output.data(), output.size());
    }
    return ok;
}

/*
 * protobuf's own C++ as the judge of a printed .proto: see parse_proto.h.
 */
#include "parse_proto.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string>

namespace pb = google::protobuf;

namespace {

class Complaint : public pb::io::ErrorCollector, public pb::DescriptorPool::ErrorCollector {
public:
    std::string text;

    void AddError(int line, int, const std::string &message) override
    {
        text += "line " + std::to_string(line + 1) + ": " + message + "\n";
    }
    void AddError(const std::string &, const std::string &name, const pb::Message *, ErrorLocation,
                  const std::string &message) override
    {
        text += name + ": " + message + "\n";
    }
};

/* Types within have no order, and a oneof that stands for `optional` any name; of the entry of
 * a map there are the types alone. A range that ends before it begins reserves nothing. */
void
sort_inside(pb::DescriptorProto *message)
{
    auto *types = message->mutable_nested_type();
    auto *reserved = message->mutable_reserved_range();

    reserved->erase(std::remove_if(reserved->begin(), reserved->end(),
                                   [](const pb::DescriptorProto::ReservedRange &range) {
                                       return range.end() <= range.start();
                                   }),
                    reserved->end());
    std::sort(types->pointer_begin(), types->pointer_end(),
              [](const pb::DescriptorProto *a, const pb::DescriptorProto *b) {
                  return a->name() < b->name();
              });
    for (pb::FieldDescriptorProto &field : *message->mutable_field()) {
        if (field.has_oneof_index() && !field.proto3_optional()) {
            field.set_extendee(message->oneof_decl(field.oneof_index()).name());
        }
        field.clear_oneof_index();
        if (message->options().map_entry()) { /* nobody writes it */
            field.clear_json_name();
            field.clear_options();
        }
    }
    message->clear_oneof_decl();
}

/* Of options those that are printed. */
void
strip(pb::Message *message)
{
    static const std::set<std::string> printed = {"allow_alias", "deprecated", "idempotency_level",
                                                  "map_entry", "packed"};
    static const std::set<std::string> here = {"google.protobuf.FieldOptions",
                                               "google.protobuf.EnumOptions",
                                               "google.protobuf.EnumValueOptions",
                                               "google.protobuf.MethodOptions",
                                               "google.protobuf.MessageOptions",
                                               "google.protobuf.ServiceOptions"};
    const pb::Reflection *reflection = message->GetReflection();
    const std::string &type = message->GetDescriptor()->full_name();
    bool is_options = type.size() > 7 && type.compare(type.size() - 7, 7, "Options") == 0;
    std::vector<const pb::FieldDescriptor *> fields;

    if (type == "google.protobuf.DescriptorProto") {
        sort_inside(static_cast<pb::DescriptorProto *>(message));
    }
    reflection->MutableUnknownFields(message)->Clear();
    reflection->ListFields(*message, &fields);
    for (const pb::FieldDescriptor *field : fields) {
        if (field->name() == "extension" || field->name() == "public_dependency" ||
            field->name() == "weak_dependency") {
            reflection->ClearField(message, field); /* not printed */
        } else if (is_options && (here.count(type) == 0 || printed.count(field->name()) == 0)) {
            reflection->ClearField(message, field);
        } else if (field->cpp_type() != pb::FieldDescriptor::CPPTYPE_MESSAGE) {
            continue;
        } else if (!field->is_repeated()) {
            strip(reflection->MutableMessage(message, field));
            if (is_options || reflection->GetMessage(*message, field).ByteSizeLong() == 0) {
                reflection->ClearField(message, field);
            }
        } else {
            for (int i = 0; i < reflection->FieldSize(*message, field); i++) {
                strip(reflection->MutableRepeatedMessage(message, field, i));
            }
        }
    }
}

/* What C can't hold, what stands between quotes as it is and does not belong there, and
 * numbers that a .proto takes for octal ones. */
bool
is_odd(const std::string &field, const std::string &text)
{
    bool quoted = field == "reserved_name" || field == "dependency";
    size_t sign = text[0] == '-' ? 1 : 0;
    bool octal = field == "default_value" && text.size() > sign + 1 && text[sign] == '0' &&
                 isdigit(text[sign + 1]) != 0;

    return octal || text.find('\0') != std::string::npos ||
           (quoted && std::any_of(text.begin(), text.end(), [](char c) {
                return (c >= 0 && c < ' ') || c == 0x7f || c == '"' || c == '\\';
            }));
}

/* A default of bytes with an escape that there is not, or that is no byte: protobuf passes
 * over it. Text ends with a zero byte, which is none either. */
bool
has_odd_bytes(const pb::Message &message)
{
    const auto *field = dynamic_cast<const pb::FieldDescriptorProto *>(&message);
    const char *at =
        field == nullptr || field->type() != pb::FieldDescriptorProto::TYPE_BYTES
            ? ""
            : strchr(field->default_value().c_str(), '\\');

    for (; at != nullptr && *at != '\0'; at = strchr(at, '\\')) {
        size_t octal = strspn(at + 1, "01234567");
        size_t hex = at[1] == 'x' || at[1] == 'X' ? strspn(at + 2, "0123456789abcdefABCDEF") : 0;

        if (at[1] == '\0' || (octal >= 3 && at[1] > '3') || hex > 2 ||
            (octal + hex == 0 && strchr("abfnrtv\\?'\"", at[1]) == nullptr)) {
            return true;
        }
        at += 2;
    }
    return false;
}

/* An enum that may have aliases but has none, or may not, as any other: protoc refuses to
 * read that. */
bool
has_odd_aliases(const pb::Message &message)
{
    const auto *type = dynamic_cast<const pb::EnumDescriptorProto *>(&message);
    std::set<int> numbers;

    if (type == nullptr || !type->options().has_allow_alias()) {
        return false;
    }
    for (const pb::EnumValueDescriptorProto &value : type->value()) {
        numbers.insert(value.number());
    }
    return !type->options().allow_alias() ||
           numbers.size() == static_cast<size_t>(type->value_size());
}

/* A method with (google.api.http), which protoc can't read without the import. */
bool
has_route(const pb::Message &message)
{
    const pb::UnknownFieldSet &fields = message.GetReflection()->GetUnknownFields(message);

    for (int i = 0; i < fields.field_count(); i++) {
        if (fields.field(i).number() == 72295728) {
            return true;
        }
    }
    return false;
}

bool
has_odd_text(const pb::Message &message)
{
    const pb::Reflection *reflection = message.GetReflection();
    std::vector<const pb::FieldDescriptor *> fields;
    bool found = has_odd_bytes(message) || has_odd_aliases(message) || has_route(message);

    reflection->ListFields(message, &fields);
    for (const pb::FieldDescriptor *field : fields) {
        int n = field->is_repeated() ? reflection->FieldSize(message, field) : 1;

        for (int i = 0; i < n && !found; i++) {
            if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_MESSAGE) {
                found = has_odd_text(field->is_repeated()
                                         ? reflection->GetRepeatedMessage(message, field, i)
                                         : reflection->GetMessage(message, field));
            } else if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_STRING) {
                found = is_odd(field->name(), field->is_repeated()
                                                  ? reflection->GetRepeatedString(message, field, i)
                                                  : reflection->GetString(message, field));
            }
        }
    }
    return found;
}

const char OPTIONS[] = "rpcrt/v1/options.proto";

/* Of our options that which is printed. */
void
add_options(pb::DescriptorPool *pool)
{
    pb::FileDescriptorProto file;
    pb::FieldDescriptorProto *sensitive = file.add_extension();

    file.set_name(OPTIONS);
    file.set_package("rpcrt.v1");
    file.add_dependency("google/protobuf/descriptor.proto");
    sensitive->set_name("sensitive");
    sensitive->set_number(58100);
    sensitive->set_label(pb::FieldDescriptorProto::LABEL_OPTIONAL);
    sensitive->set_type(pb::FieldDescriptorProto::TYPE_BOOL);
    sensitive->set_extendee(".google.protobuf.FieldOptions");
    pool->BuildFile(file);
}

/* A file as protobuf understands it, in the one form that it has then. */
bool
settle(const pb::FileDescriptorProto &file, Complaint *complaint, pb::FileDescriptorProto *ret_file)
{
    pb::DescriptorPool pool(pb::DescriptorPool::generated_pool());
    const pb::FileDescriptor *built;

    add_options(&pool);
    built = pool.BuildFileCollectingErrors(file, complaint);

    if (built == nullptr) {
        return false;
    }
    ret_file->Clear();
    built->CopyTo(ret_file);
    built->CopyJsonNameTo(ret_file);
    strip(ret_file);
    return true;
}

}  // namespace

int
parse_proto_takes(const uint8_t *descriptor, size_t size)
{
    pb::FileDescriptorProto file;
    Complaint complaint;

    return file.ParseFromArray(descriptor, static_cast<int>(size)) && !has_odd_text(file) &&
           settle(file, &complaint, &file);
}

int
parse_proto_same(const uint8_t *descriptor, size_t size, const char *text, size_t text_size)
{
    pb::io::ArrayInputStream input(text, static_cast<int>(text_size));
    pb::FileDescriptorProto file, again;
    Complaint complaint;
    pb::io::Tokenizer tokens(&input, &complaint);
    pb::compiler::Parser parser;

    (void)file.ParseFromArray(descriptor, static_cast<int>(size));
    again.set_name(file.name());
    parser.RecordErrorsTo(&complaint);
    /* A file may have bytes of an option that it does not import. */
    if (std::count(file.dependency().begin(), file.dependency().end(), OPTIONS) == 0) {
        file.add_dependency(OPTIONS);
    }
    if (!parser.Parse(&tokens, &again)) {
        again.Clear();
    } else if (again.dependency_size() < file.dependency_size()) {
        again.add_dependency(OPTIONS);
    }
    if (!settle(again, &complaint, &again) || !settle(file, &complaint, &file) ||
        again.SerializeAsString() != file.SerializeAsString()) {
        fprintf(stderr, "%.*s---\n%s%s---\n%s", static_cast<int>(text_size), text,
                complaint.text.c_str(), file.DebugString().c_str(), again.DebugString().c_str());
        return 0;
    }
    return 1;
}

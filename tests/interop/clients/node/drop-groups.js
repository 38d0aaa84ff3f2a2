// @ts-check
// Remove the group and DELIMITED fields from a descriptor set, because the plugin rejects them.
//   node drop-groups.js INPUT OUTPUT
import { readFileSync, writeFileSync } from "node:fs";
import { createFileRegistry, fromBinary, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";

/**
 * @param {import("@bufbuild/protobuf").DescField | import("@bufbuild/protobuf").DescExtension} field
 * @returns {boolean}
 */
function isKept(field) {
  return !("delimitedEncoding" in field && field.delimitedEncoding);
}

const [input, output] = process.argv.slice(2);
const set = fromBinary(FileDescriptorSetSchema, readFileSync(input));
const registry = createFileRegistry(set);
for (const file of registry.files) {
  file.proto.extension = file.extensions.filter(isKept).map((field) => field.proto);
}
for (const type of registry) {
  if (type.kind === "message") {
    type.proto.field = type.fields.filter(isKept).map((field) => field.proto);
    type.proto.extension = type.nestedExtensions.filter(isKept).map((field) => field.proto);
  }
}
writeFileSync(output, toBinary(FileDescriptorSetSchema, set));

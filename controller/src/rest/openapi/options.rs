//! What `options.proto` lets the .proto files say of calls and fields.

use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, MethodDescriptor, Value};

fn option(pool: &DescriptorPool, options: &DynamicMessage, name: &str) -> Option<Value> {
    let extension = pool.get_extension_by_name(name).filter(|extension| options.has_extension(extension))?;
    Some(options.get_extension(&extension).into_owned())
}

pub(super) fn is_required(field: &FieldDescriptor) -> bool {
    option(field.parent_pool(), &field.options(), "options.required") == Some(Value::Bool(true))
}

/// All values of a text field, if it names them.
pub(super) fn values(field: &FieldDescriptor) -> Option<Vec<String>> {
    let all = option(field.parent_pool(), &field.options(), "options.values")?;
    Some(all.as_str()?.split(' ').map(str::to_owned).collect())
}

pub(super) fn example(rpc: &MethodDescriptor) -> Option<serde_json::Value> {
    serde_json::from_str(option(rpc.parent_pool(), &rpc.options(), "options.example")?.as_str()?).ok()
}

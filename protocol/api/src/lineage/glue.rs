//! The name of a Glue catalog in lineage events, which has its region and its account.

use skein_model::connection::Connection;

/// The defaults that the node's environment gives its connections to AWS.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AwsEnvironment {
    region: Option<String>,
    role: Option<String>,
}

impl AwsEnvironment {
    /// Reads them from environment variables.
    #[must_use]
    pub fn read(variable: &dyn Fn(&str) -> Option<String>) -> Self {
        let set = |name: &str| variable(name).filter(|value| !value.is_empty());
        let has_other_identity = set("AWS_ACCESS_KEY_ID").is_some() || set("AWS_PROFILE").is_some();
        Self {
            region: set("AWS_REGION").or_else(|| set("AWS_DEFAULT_REGION")),
            role: if has_other_identity { None } else { set("AWS_ROLE_ARN") },
        }
    }

    /// The ARN of a connection's Glue catalog; `None` if its region or its account is not known.
    #[must_use]
    pub fn glue_arn(&self, connection: &Connection) -> Option<String> {
        let glue = connection.glue()?;
        let option = |wanted: &str| {
            let is_wanted = |name: &str| name.to_ascii_lowercase().trim_start_matches("aws_") == wanted;
            connection.storage().iter().find(|(name, _)| is_wanted(name)).map(|(_, value)| value.expose())
        };
        let region =
            glue.region.as_deref().or(option("region")).or(self.region.as_deref()).or(option("default_region"))?;
        let has_other_identity = option("access_key_id").is_some() || option("profile").is_some();
        let own_role = if has_other_identity { None } else { option("role_arn").or(self.role.as_deref()) };
        let role = option("assume_role_arn").or(own_role);
        let account = glue.catalog_id.as_deref().or_else(|| role?.split(':').nth(4))?;
        Some(format!("arn:aws:glue:{region}:{account}"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_glue_catalog_is_named_by_its_connection_then_by_the_environment_and_never_by_a_guess() {
        let pod = AwsEnvironment::read(&|name| match name {
            "AWS_REGION" => Some("eu-north-1".to_owned()),
            "AWS_ROLE_ARN" => Some("arn:aws:iam::111:role/pod".to_owned()),
            _ => None,
        });
        let arn = |mut keys: Value| {
            keys["allowedRoots"] = json!([]);
            pod.glue_arn(&Connection::Glue(serde_json::from_value(keys).unwrap()))
        };
        assert_eq!(arn(json!({})).unwrap(), "arn:aws:glue:eu-north-1:111");
        assert_eq!(arn(json!({ "region": "us-east-1", "catalogId": "222" })).unwrap(), "arn:aws:glue:us-east-1:222");
        let storage = json!({ "aws_region": "us-west-2", "aws_assume_role_arn": "arn:aws:iam::333:role/other" });
        assert_eq!(arn(json!({ "storage": storage })).unwrap(), "arn:aws:glue:us-west-2:333");
        assert_eq!(arn(json!({ "storage": { "aws_access_key_id": "key" } })), None);
    }
}

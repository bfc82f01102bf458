//! What an error of HDFS means: whether to retry, and what people are told.

use std::io::{self, ErrorKind};

use hdfs_native::HdfsError;
use skein_model::connection::Hadoop;

use crate::kerberos::KerberosError;

/// What may help after an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Remedy {
    /// The same call again.
    Retry,
    /// Another name node.
    FailOver,
    /// One new login.
    LogIn,
    Nothing,
}

pub(super) fn remedy(error: &HdfsError) -> Remedy {
    match error {
        HdfsError::IOError(error) if error.kind() == ErrorKind::TimedOut => Remedy::FailOver,
        HdfsError::IOError(_) | HdfsError::DataTransferError(_) | HdfsError::ChecksumError => Remedy::Retry,
        HdfsError::GSSAPIError(..) => Remedy::LogIn,
        HdfsError::RPCError(class, _) | HdfsError::FatalRPCError(class, _) => match short(class) {
            "StandbyException" | "RetriableException" | "SafeModeException" | "NotReplicatedYetException" => {
                Remedy::Retry
            }
            "SaslException" => Remedy::LogIn,
            _ => Remedy::Nothing,
        },
        _ => Remedy::Nothing,
    }
}

/// The nearest error of the operating system. A broken connection is never `UnexpectedEof`, which decoders take for a damaged file.
pub(super) fn to_io(error: &HdfsError, service: &str, hadoop: &Hadoop) -> io::Error {
    let name_node = format!("the name node of {service}");
    let (kind, why) = match error {
        HdfsError::GSSAPIError(_, _, said) => {
            return KerberosError::of_library(&hadoop.kerberos, &name_node, said).into();
        }
        HdfsError::OperationFailed(said) if said.contains("libgssapi") => {
            return KerberosError::of_library(&hadoop.kerberos, &name_node, said).into();
        }
        HdfsError::RPCError(class, said) | HdfsError::FatalRPCError(class, said) => {
            // A trace of Java follows.
            let said = said.lines().next().unwrap_or_default();
            let kind = match short(class) {
                "SaslException" => return KerberosError::rejected(&name_node, said).into(),
                "FileNotFoundException" | "ParentNotDirectoryException" => ErrorKind::NotFound,
                "AccessControlException" | "AuthorizationException" | "RangerAccessControlException" => {
                    ErrorKind::PermissionDenied
                }
                "InvalidPathException" | "UnresolvedPathException" => ErrorKind::InvalidInput,
                class if class.contains("Quota") => ErrorKind::QuotaExceeded,
                _ => ErrorKind::Other,
            };
            (kind, format!("{}: {said}", short(class)))
        }
        HdfsError::FileNotFound(path) => (ErrorKind::NotFound, format!("{path} does not exist")),
        HdfsError::AlreadyExists(_) => (ErrorKind::AlreadyExists, "the file already exists".to_owned()),
        HdfsError::UnsupportedFeature(said) if said.contains("encryption zone") => {
            let why = "encryption zones (KMS) are not supported; use a folder outside of the zone";
            (ErrorKind::PermissionDenied, why.to_owned())
        }
        HdfsError::DataTransferError(said) if said.starts_with("All DataNodes failed") => {
            let why = "no data node delivered a block; check their ports, dfs.data.transfer.protection and `hdfs fsck`";
            (ErrorKind::Other, why.to_owned())
        }
        // A name node that requires Kerberos closes other connections.
        HdfsError::IOError(cause) if cause.kind() == ErrorKind::ConnectionAborted && !hadoop.is_secure() => {
            let why =
                "the name node closed the connection; if it requires Kerberos, set hadoop.confDir and hadoop.kerberos";
            (ErrorKind::Other, why.to_owned())
        }
        HdfsError::OperationFailed(why) => (ErrorKind::Other, why.clone()),
        HdfsError::IOError(cause) => (ErrorKind::Other, cause.to_string()),
        HdfsError::InvalidArgument(_) | HdfsError::InvalidPath(_) => (ErrorKind::InvalidInput, error.to_string()),
        _ => (ErrorKind::Other, error.to_string()),
    };
    io::Error::new(kind, format!("HDFS {service}: {why}"))
}

fn short(class: &str) -> &str {
    class.rsplit('.').next().unwrap_or(class)
}

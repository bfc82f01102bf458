//! Makes the client of one bucket from a connection's options.

use std::sync::Arc;

use object_store::aws::AwsCredentialProvider;
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::{GcpCredential, GcpCredentialProvider, GoogleCloudStorage, GoogleCloudStorageBuilder};
use object_store::{ObjectStore, ObjectStoreScheme, StaticCredentialProvider};
use skein_model::connection::StorageOptions;

use crate::files::aws::s3_store;
use crate::files::connector::configured;
use crate::files::environment::{Cloud, Purpose, StoreSettings};
use crate::files::store_errors::generic;

/// A client of the store at `root`. Credentials come from `vended` where that is given, which is for S3 alone.
pub(in crate::files) fn client(
    root: &str,
    options: &StorageOptions,
    vended: Option<AwsCredentialProvider>,
) -> object_store::Result<Arc<dyn ObjectStore>> {
    let url = root.parse().map_err(|error| generic("location", error))?;
    Ok(match ObjectStoreScheme::parse(&url).map_err(|error| generic("location", error))?.0 {
        ObjectStoreScheme::AmazonS3 => {
            let purpose = if vended.is_some() { Purpose::VendedStore } else { Purpose::Store };
            let settings = StoreSettings::here(Cloud::Aws, options, purpose)?;
            Arc::new(s3_store(root, &settings, vended)?)
        }
        ObjectStoreScheme::GoogleCloudStorage => Arc::new(google_store(root, options, Purpose::Store)?),
        ObjectStoreScheme::MicrosoftAzure => {
            let settings = StoreSettings::here(Cloud::Azure, options, Purpose::Store)?;
            Arc::new(configured!(MicrosoftAzureBuilder::new(), root, settings).build()?)
        }
        _ => return Err(object_store::Error::NotSupported { source: format!("{root} is not a known store").into() }),
    })
}

fn google_store(root: &str, options: &StorageOptions, purpose: Purpose) -> object_store::Result<GoogleCloudStorage> {
    let settings = StoreSettings::here(Cloud::Google, options, purpose)?;
    // Objects are removed one by one, and a failure inside a batch would not be retried.
    let mut builder = configured!(GoogleCloudStorageBuilder::new().with_disable_bulk_delete(true), root, settings);
    if settings.is_unsigned() {
        // The library would still read the credentials in the home folder.
        let none = GcpCredential { bearer: String::new() };
        builder = builder.with_credentials(Arc::new(StaticCredentialProvider::new(none)));
    }
    builder.build()
}

/// The access tokens of the Google identity that `options` and the environment give.
pub fn google_tokens(options: &StorageOptions) -> object_store::Result<GcpCredentialProvider> {
    Ok(Arc::clone(google_store("gs://identity", options, Purpose::Catalog)?.credentials()))
}

//! A Kerberos client over MIT's GSSAPI library. The library is loaded on first use, so a build needs no headers, and a node
//! without Kerberos needs no library.

mod ffi;

use std::ffi::{CStr, CString, c_int};
use std::ptr::{null, null_mut};

use ffi::{Api, Buffer, Handle, KERBEROS, OidSet, PRINCIPAL_NAME, Store};

const INITIATE: c_int = 1;
const INDEFINITE: u32 = u32::MAX;
const CONTINUE_NEEDED: u32 = 1;
/// Mutual authentication, detection of replay and reordering, confidentiality, integrity. No delegation.
const FLAGS: u32 = 2 | 4 | 8 | 16 | 32;

/// A failure, in the library's words.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
pub struct Error(pub String);

/// Where the client's credentials come from; what is absent is the process's default.
#[derive(Debug, Clone, Copy)]
pub struct Login<'a> {
    /// The client's principal.
    pub principal: Option<&'a str>,
    /// With a keytab the library gets a new ticket when half of the cached one's lifetime is over.
    pub keytab: Option<&'a str>,
    /// The ticket cache.
    pub cache: Option<&'a str>,
}

/// A security context with one service. Each handle is null or owned.
pub struct Context {
    api: &'static Api,
    client: Handle,
    service: Handle,
    credential: Handle,
    handle: Handle,
    established: bool,
}

// SAFETY: the library's handles are bound to no thread, and every use takes `&mut self`.
unsafe impl Send for Context {}

impl Context {
    /// Logs in, for a context with the principal `service`.
    ///
    /// # Errors
    /// When the library is missing or gets no credentials.
    pub fn new(login: Login<'_>, service: &str) -> Result<Self, Error> {
        let (api, none) = (Api::get()?, null_mut());
        let mut this = Self { api, client: none, service: none, credential: none, handle: none, established: false };
        this.service = import(api, service)?;
        if let Some(principal) = login.principal {
            this.client = import(api, principal)?;
        }
        let mut owned: Vec<(&CStr, CString)> = Vec::new();
        for (key, value) in [(c"client_keytab", login.keytab), (c"ccache", login.cache)] {
            let value = value.map(CString::new).transpose().map_err(|error| Error(error.to_string()))?;
            owned.extend(value.map(|value| (key, value)));
        }
        let pairs: Vec<_> = owned.iter().map(|(key, value)| [key.as_ptr(), value.as_ptr()]).collect();
        let store = Store(pairs.len() as u32, pairs.as_ptr());
        let store = if pairs.is_empty() { null() } else { &raw const store };
        let (mechanisms, mut minor) = (OidSet(1, KERBEROS), 0);
        // SAFETY: `owned`, `pairs` and the store outlive the call; the set of actual mechanisms is optional.
        let major = unsafe {
            (api.gss_acquire_cred_from)(
                &mut minor,
                this.client,
                INDEFINITE,
                &mechanisms,
                INITIATE,
                store,
                &mut this.credential,
                null_mut(),
                &mut 0,
            )
        };
        api.check(major, minor).map(|()| this)
    }

    /// Takes the service's token, which is empty at first, and returns the next token to send.
    ///
    /// # Errors
    /// When the KDC gives no ticket, or the service's token is wrong.
    pub fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        let input = if token.is_empty() { Buffer::EMPTY } else { Buffer::of(token) };
        let (mut minor, mut output) = (0, Buffer::EMPTY);
        // SAFETY: the handles are ours, `token` outlives the call, null arguments are optional, and the library fills `output`.
        let (major, output) = unsafe {
            let major = (self.api.gss_init_sec_context)(
                &mut minor,
                self.credential,
                &mut self.handle,
                self.service,
                KERBEROS,
                FLAGS,
                0,
                null_mut(),
                &input,
                null_mut(),
                &mut output,
                null_mut(),
                null_mut(),
            );
            (major, self.api.take(output))
        };
        self.established = major == 0;
        self.api.check(major & !CONTINUE_NEEDED, minor).map(|()| output)
    }

    /// Whether the service has proved who it is.
    #[must_use]
    pub fn is_established(&self) -> bool {
        self.established
    }

    /// Signs a message, and encrypts it if asked.
    ///
    /// # Errors
    /// When the context is not established.
    pub fn wrap(&mut self, message: &[u8], encrypt: bool) -> Result<Vec<u8>, Error> {
        let (mut minor, mut encrypted, mut output) = (0, 0, Buffer::EMPTY);
        // SAFETY: the handle is ours or null, `message` outlives the call, and the library fills `output`.
        let (major, output) = unsafe {
            let major = (self.api.gss_wrap)(
                &mut minor,
                self.handle,
                encrypt.into(),
                0,
                &Buffer::of(message),
                &mut encrypted,
                &mut output,
            );
            (major, self.api.take(output))
        };
        self.api.check(major, minor).and(as_agreed(encrypt, encrypted)).map(|()| output)
    }

    /// Verifies and decrypts a message of the service.
    ///
    /// # Errors
    /// When it was altered, replayed, or not encrypted although `encrypt` requires that.
    pub fn unwrap(&mut self, message: &[u8], encrypt: bool) -> Result<Vec<u8>, Error> {
        // The library may decrypt in place.
        let mut message = message.to_vec();
        let (mut minor, mut encrypted, mut output) = (0, 0, Buffer::EMPTY);
        // SAFETY: the handle is ours or null, `message` outlives the call, and the library fills `output`.
        let (major, output) = unsafe {
            let major = (self.api.gss_unwrap)(
                &mut minor,
                self.handle,
                &Buffer::writable(&mut message),
                &mut output,
                &mut encrypted,
                null_mut(),
            );
            (major, self.api.take(output))
        };
        self.api.check(major, minor).and(as_agreed(encrypt, encrypted)).map(|()| output)
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        // SAFETY: each handle is released once; for a null handle these functions do nothing.
        unsafe {
            (self.api.gss_delete_sec_context)(&mut 0, &mut self.handle, null_mut());
            (self.api.gss_release_cred)(&mut 0, &mut self.credential);
            (self.api.gss_release_name)(&mut 0, &mut self.client);
            (self.api.gss_release_name)(&mut 0, &mut self.service);
        }
    }
}

impl std::fmt::Debug for Context {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Context").field("established", &self.established).finish_non_exhaustive()
    }
}

/// Destroys a ticket cache in memory, and says whether that worked. Contexts that were begun with it go on.
#[must_use]
pub fn destroy_cache(name: &str) -> bool {
    type Init = unsafe extern "C" fn(*mut Handle) -> i32;
    type Resolve = unsafe extern "C" fn(Handle, *const std::ffi::c_char, *mut Handle) -> i32;
    type Destroy = unsafe extern "C" fn(Handle, Handle) -> i32;
    type Free = unsafe extern "C" fn(Handle);
    let (Ok(api), Ok(name)) = (Api::get(), CString::new(name)) else { return false };
    // SAFETY: these are the signatures of krb5.h, whose library the loaded one depends on. Each handle is released once.
    unsafe {
        let (Ok(init), Ok(resolve), Ok(destroy), Ok(free)) = (
            api.library.get::<Init>("krb5_init_context"),
            api.library.get::<Resolve>("krb5_cc_resolve"),
            api.library.get::<Destroy>("krb5_cc_destroy"),
            api.library.get::<Free>("krb5_free_context"),
        ) else {
            return false;
        };
        let (mut context, mut cache) = (null_mut(), null_mut());
        if init(&mut context) != 0 {
            return false;
        }
        let destroyed = resolve(context, name.as_ptr(), &mut cache) == 0 && destroy(context, cache) == 0;
        free(context);
        destroyed
    }
}

fn import(api: &Api, principal: &str) -> Result<Handle, Error> {
    let (mut minor, mut name) = (0, null_mut());
    // SAFETY: `principal` outlives the call, which copies it.
    let major =
        unsafe { (api.gss_import_name)(&mut minor, &Buffer::of(principal.as_bytes()), PRINCIPAL_NAME, &mut name) };
    api.check(major, minor).map(|()| name)
}

fn as_agreed(encrypt: bool, encrypted: c_int) -> Result<(), Error> {
    if encrypt && encrypted == 0 { Err(Error("a message is not encrypted as was agreed".to_owned())) } else { Ok(()) }
}

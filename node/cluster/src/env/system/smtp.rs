//! E-mail over SMTP.

use std::time::{Duration, UNIX_EPOCH};

use anyhow::Result;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, Message};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, Tls, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor};
use skein_trust::Authorities;

use crate::host::{Mail, MailServer, MailTls};

pub(super) enum SmtpReply {
    Accepted,
    /// A code 5xx, with the server's reason.
    Refused(String),
}

pub(super) async fn send(server: &MailServer, mail: Mail) -> Result<SmtpReply> {
    let from: Mailbox = server.from.parse()?;
    let domain = from.email.domain().to_owned();
    // RFC 3834: mailboxes send no out-of-office reply to it.
    let automatic = HeaderValue::new(HeaderName::new_from_ascii_str("Auto-Submitted"), "auto-generated".to_owned());
    let message = Message::builder()
        .from(from)
        .to(Mailbox::new(None, mail.to.parse()?))
        .subject(mail.subject)
        .message_id(Some(format!("<{}@{domain}>", mail.id)))
        .date(UNIX_EPOCH + Duration::from_millis(mail.at_millis))
        .header(ContentType::TEXT_PLAIN)
        .raw_header(automatic)
        .body(mail.body)?;
    let mut transport = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(&server.host)
        .port(server.port)
        .hello_name(ClientId::Domain(domain))
        .tls(tls(server)?);
    if let Some((user, password)) = &server.login {
        transport = transport.credentials(Credentials::new(user.clone(), password.clone()));
    }
    match transport.build::<Tokio1Executor>().send(message).await {
        Ok(_) => Ok(SmtpReply::Accepted),
        Err(error) if error.is_permanent() => Ok(SmtpReply::Refused(format!("{:#}", anyhow::Error::new(error)))),
        Err(error) => Err(error.into()),
    }
}

fn tls(server: &MailServer) -> Result<Tls> {
    let mut parameters = TlsParameters::builder(server.host.clone());
    let authorities = Authorities::default().and_pem(server.authorities.as_deref()).map_err(anyhow::Error::msg)?;
    for certificate in authorities.certificates() {
        parameters = parameters.add_root_certificate(Certificate::from_der(certificate.to_vec())?);
    }
    Ok(match server.tls {
        MailTls::Starttls => Tls::Required(parameters.build_rustls()?),
        MailTls::Implicit => Tls::Wrapper(parameters.build_rustls()?),
        MailTls::Off => Tls::None,
    })
}

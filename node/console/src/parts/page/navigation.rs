//! The header of every page: where one can go, how much waits there, and who is signed in.

use maud::{Markup, html};
use skein_ledger::access::Permission::{self, Administer, Operate, Read};

use super::MOST_COUNTED;
use crate::{Visitor, place};

/// A page that every page leads to.
struct Section {
    address: &'static str,
    name: &'static str,
    needs: Permission,
    /// An SVG path in a square of 16.
    icon: &'static str,
}

const fn section(address: &'static str, name: &'static str, needs: Permission, icon: &'static str) -> Section {
    Section { address, name, needs, icon }
}

/// What begins something, what goes on now, and what is kept.
const GROUPS: [&[Section]; 3] = [
    &[
        section("/console/new", "New migration", Operate, "M8 3v10M3 8h10"),
        section(
            "/console/assessments",
            "Assessment",
            Operate,
            "M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9zM10.5 10.5L14 14",
        ),
    ],
    &[
        section("/console", "Programme", Read, "M2 2h5v5H2zM9 2h5v5H9zM2 9h5v5H2zM9 9h5v5H9z"),
        section(place::INBOX, "Inbox", Read, "M2 9l2-6h8l2 6v4H2zM2 9h4l1 2h2l1-2h4"),
        section("/console/migrations", "Migrations", Read, "M2 4h12M2 8h12M2 12h12"),
        section(place::CUTOVERS, "Cut-overs", Read, "M2 5h11M10.5 2.5L13 5l-2.5 2.5M14 11H3M5.5 8.5L3 11l2.5 2.5"),
        section("/console/policies", "Policies", Read, "M3.5 2h6l3 3v9h-9zM6 8h4M6 11h4"),
    ],
    &[
        section("/console/fleet", "Fleet", Read, "M2 3h12v4H2zM2 9h12v4H2zM4.5 5h.1M4.5 11h.1"),
        section("/console/reports", "Reports", Read, "M3 14V8M8 14V2M13 14V6"),
        section("/console/activity", "Activity", Read, "M1.5 8h3l2-5 3 10 2-5h3"),
        section("/console/audit", "Audit", Read, "M8 2a6 6 0 100 12A6 6 0 008 2zM8 5v3l2 2"),
        section("/console/tokens", "Tokens", Administer, "M5 8a3 3 0 100 6 3 3 0 000-6zM7.2 8.8L13.5 2.5M11 5l2 2"),
    ],
];

/// The inbox and its filters, each with its address.
const INBOX_FILTERS: [(&str, &str); 4] = [
    (place::INBOX, "All"),
    (place::APPROVALS, "Approvals"),
    (place::QUARANTINE, "Quarantine"),
    (place::PROPOSALS, "Proposals"),
];

fn is_in_inbox(at: &str) -> bool {
    INBOX_FILTERS.iter().any(|(address, _)| *address == at)
}

/// The inbox's filters, on the pages that belong to it.
pub(super) fn filters(visitor: &Visitor, at: &str) -> Markup {
    html! { @if is_in_inbox(at) { nav aria-label="Filters of the inbox" { ul.tabs { @for (address, name) in INBOX_FILTERS { li {
        a href=(address) aria-current=[(address == at).then_some("true")] {
            (name) @if address != place::INBOX { (waits(visitor, address)) }
        }
    } } } } } }
}

/// `at` is the address of the section that the page belongs to.
pub(super) fn header(visitor: &Visitor, at: &str) -> Markup {
    let at = if is_in_inbox(at) { place::INBOX } else { at };
    html! {
        header {
            a.name href="/console" { (logo()) "Skein" }
            // A popover opens and closes without scripts. On a wide screen the stylesheet shows it all the time.
            button.menu-button type="button" popovertarget="menu" { (icon("M2 4h12M2 8h12M2 12h12")) "Menu" }
            div #menu popover {
                nav aria-label="Main" { @for group in GROUPS { ul {
                    @for section in group.iter().filter(|section| visitor.may(section.needs)) { li {
                        a href=(section.address) aria-current=[(section.address == at).then_some("page")] {
                            (icon(section.icon)) (section.name) (waits(visitor, section.address))
                        }
                    } }
                } } }
                form.who method="post" action="/console/sign-out" {
                    (visitor.csrf_input())
                    p { strong { (visitor.caller.name) } (roles(visitor)) }
                    button type="submit" { "Sign out" }
                }
            }
        }
    }
}

/// The link to the section above the title of a page within it.
pub(super) fn parent(at: &str, title: &str) -> Markup {
    let section = GROUPS.into_iter().flatten().find(|section| section.address == at && section.name != title);
    html! { @if let Some(section) = section { a.parent href=(section.address) { (section.name) } } }
}

/// Geese in flight.
pub(super) fn logo() -> Markup {
    html! { svg viewBox="0 0 34 22" aria-hidden="true" { path d="M2 13l4 3 5-5M12 6l5 4 5-5M23 13l5 3 4-5" {} } }
}

fn icon(path: &str) -> Markup {
    html! { svg.icon viewBox="0 0 16 16" aria-hidden="true" { path d=(path) {} } }
}

fn roles(visitor: &Visitor) -> Markup {
    let all = visitor.caller.grants.as_ref().map_or(std::slice::from_ref(&visitor.caller.rights), |grants| &grants.0);
    html! { @for rights in all { " " small { (rights) } } }
}

/// How many things wait at a place.
fn waits(visitor: &Visitor, place: &str) -> Markup {
    let (count, kind) = match place {
        place::APPROVALS => (visitor.waiting.approvals, "asks"),
        place::QUARANTINE => (visitor.waiting.quarantined, "bad"),
        place::CUTOVERS => (visitor.waiting.cutovers, "asks"),
        place::INBOX => (visitor.waiting.inbox, "asks"),
        place::PROPOSALS => (visitor.waiting.proposals, "asks"),
        _ => (0, ""),
    };
    let more = if count >= MOST_COUNTED { "+" } else { "" };
    html! { @if count > 0 { " " span.count.(kind) { (count) (more) span.unseen { " waiting" } } } }
}

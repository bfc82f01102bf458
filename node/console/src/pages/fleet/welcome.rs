//! The first page of somebody who sees no policy yet: what to do first, as far as their roles let them.

use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_node_api::Api;
use skein_node_api::handlers::connections;

use crate::Visitor;
use crate::parts::steps::{Progress, Step, steps};

pub(crate) fn welcome(api: &Api, visitor: &Visitor) -> Markup {
    html! {
        section.card.welcome aria-labelledby="welcome" {
            h2 #welcome { "Get started" }
            p.lead { "Skein copies Hive tables to Iceberg, checks every row, and publishes a table only when it equals its source. The source is never changed." }
            @if visitor.may(Permission::Operate) { (steps(&to_do(api, visitor))) } @else {
                p { "No migration of your teams exists yet. An operator submits the first one." }
                @if visitor.may(Permission::Decide) {
                    p { "Its plans will wait for you under " a href="/console/approvals" { "Approvals" } "." }
                } @else {
                    p { "To submit one yourself, ask an administrator for the role operator." }
                }
            }
        }
    }
}

fn to_do(api: &Api, visitor: &Visitor) -> Vec<Step> {
    let connected = {
        let rows = connections::rows(&api.core.config);
        rows.iter().any(|source| source.source && rows.iter().any(|target| target.target && target.name != source.name))
    };
    let administers = visitor.may(Permission::Administer);
    let mut all = Vec::new();
    if administers || !connected {
        let text = html! {
            @if connected { "A source and a target are configured. " code { "skein connections check NAME" } " tests each." }
            @else if administers {
                "Add a Hive source and an Iceberg target under " code { "connections" } " in each node's configuration, and restart the nodes. "
                code { "skein connections check NAME" } " tests each."
            } @else { "The nodes lack a source or a target. Ask an administrator to configure them." }
        };
        let progress = if connected { Progress::Done } else { Progress::Now };
        all.push(Step { title: "Connect the warehouse and the lake", progress, text });
    }
    if administers {
        let given = api.core.ledger.read(|state| !state.access().tokens().is_empty());
        let text = html! {
            "Operators submit migrations, approvers approve their plans. Without an identity provider, each person needs a token."
            a.button href="/console/tokens" { "Make a token" }
        };
        all.push(Step {
            title: "Give your teams access",
            progress: if given { Progress::Done } else { Progress::Now },
            text,
        });
    }
    let text = html! {
        "Tick one or two tables to begin with. You see the plan before anything is recorded."
        @if connected { a.button.primary href="/console/new" { "Choose tables" } }
    };
    all.push(Step {
        title: "Submit a migration",
        progress: if connected { Progress::Now } else { Progress::Later },
        text,
    });
    let text = html! { "An approver of the team reviews each plan. Then the table is copied, checked and published." };
    all.push(Step { title: "Have it approved", progress: Progress::Later, text });
    all
}

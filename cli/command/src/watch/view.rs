//! Drawing: the screen's state in, characters out.

use ratatui::Frame;
use ratatui::layout::Constraint::{Length, Min};
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style, Stylize};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Cell, Paragraph, Row, Table};
use skein_ledger::{Phase, Standing};
use skein_protocol::api::{MigrationRow, NodeRole, NodeRow, PolicyRow};
use skein_terminal::{is_control, one_line};

use super::screen::{Part, Screen};
use super::snapshot::Counts;
use crate::client::Names;
use crate::commands::fleet::node;
use crate::commands::status;
use crate::output;

/// Figures that are older than this are shown with their age: the answering node may be cut off.
const OLD_MILLIS: u64 = 3_000;
/// Lines about the fleet as a whole.
const HEAD_LINES: u16 = 3;
/// Lines above a table's rows: border and heads; and the border below.
const FRAME_LINES: u16 = 3;
/// Cells of a progress bar.
const BAR: usize = 24;
/// Cells of the bar that shows a node's slots; with more slots each cell stands for several.
const SLOT_BAR: u32 = 8;

pub(super) fn draw(frame: &mut Frame<'_>, screen: &mut Screen) {
    let snapshot = &screen.snapshot;
    let lines = |count: usize| u16::try_from(count).unwrap_or(u16::MAX).saturating_add(FRAME_LINES);
    let room = frame.area().height.saturating_sub(HEAD_LINES + 1);
    // Policies and problems get what they need up to a share, nodes what is left; what nobody needs goes to the problems.
    let share = |count: usize, part: u16| lines(count).min((room / part).max(FRAME_LINES + 1));
    let (policies, problems) = (share(snapshot.policies.len(), 3), share(snapshot.problems.len(), 4));
    let living = snapshot.fleet.nodes.iter().filter(|row| !is_gone(row)).count();
    let nodes = lines(living).min(room.saturating_sub(policies + problems).max(FRAME_LINES + 1));
    let areas = Layout::vertical([Length(HEAD_LINES), Length(nodes), Length(policies), Min(FRAME_LINES), Length(1)]);
    let [head, nodes, policies, problems, foot] = areas.areas(frame.area());
    draw_head(frame, head, screen);
    draw_nodes(frame, nodes, screen);
    draw_policies(frame, policies, screen);
    draw_problems(frame, problems, screen);
    let keys = " q quits · Tab goes to the next table · arrows and page keys scroll it";
    frame.render_widget(Paragraph::new(keys.dim()), foot);
    // Ratatui writes to the terminal itself, so no cell may keep a control character, even if its text missed `one_line`.
    for cell in frame.buffer_mut().content.iter_mut().filter(|cell| cell.symbol().contains(is_control)) {
        let symbol = cell.symbol().replace(is_control, "");
        cell.set_symbol(if symbol.is_empty() { " " } else { &symbol });
    }
}

fn draw_head(frame: &mut Frame<'_>, area: Rect, screen: &Screen) {
    let snapshot = &screen.snapshot;
    let fleet = &snapshot.fleet;
    let names = Names::of(&fleet.nodes);
    let leader =
        fleet.leader.map_or_else(|| "no leader".to_owned(), |leader| format!("leader {}", names.label(leader)));
    let quorum = if fleet.quorum { "quorum".green() } else { "NO QUORUM".red().bold() };
    let position = if output::is_verbose() {
        format!(" · term {} · entry {}", fleet.term, output::number(snapshot.status.applied_index))
    } else {
        String::new()
    };
    let first = Line::from(vec![
        " Skein ".bold(),
        Span::raw(one_line(&format!("fleet {} · {leader} · ", fleet.fleet))),
        quorum,
        Span::raw(position),
        Span::raw(format!(" · node {} · {}", one_line(&names.label(fleet.answered_by)), output::time(snapshot.at)))
            .dim(),
    ]);
    let rate = format!(", {} rows a second", output::number(screen.rows_per_second));
    let old = snapshot.age_millis.filter(|age| *age >= OLD_MILLIS);
    let old = old.map(|age| format!(" · {} old", output::seconds(age / 1000)).yellow());
    let first = Line::from_iter(first.spans.into_iter().chain(old));
    let second = Line::from(format!(" {}{rate}", one_line(&status::line(&snapshot.status))));
    let third = match &screen.trouble {
        Some(trouble) => Line::from(format!(" {}", one_line(trouble)).red().bold()),
        None => {
            let (done, all) = (snapshot.status.batches_done, snapshot.status.batches);
            let width = usize::from(area.width).saturating_sub(12).max(1);
            Line::from(format!(" {}", bar(done, all, width))).cyan()
        }
    };
    frame.render_widget(Paragraph::new(vec![first, second, third]), area);
}

/// What is shown of a node: head, width, text.
type NodeColumn = (&'static str, u16, fn(&NodeRow) -> Cell<'static>);

/// In the order of importance: the last ones are left out where the terminal is narrow.
const NODE_COLUMNS: [NodeColumn; 11] = [
    ("NODE", 13, |row| Cell::from(node::title(row))),
    ("STANDING", 9, standing),
    ("ROLE", 7, role),
    ("SLOTS", 16, |row| Cell::from(slots(row))),
    ("BACKLOG", 12, |row| Cell::from(row.backlog_seconds.map(output::seconds).unwrap_or_default())),
    ("OWNED", 7, |row| Cell::from(output::number(row.owned.into()))),
    ("WAITING", 7, |row| Cell::from(output::number(row.unstarted.into()))),
    ("HEARD", 16, |row| Cell::from(node::heard(row))),
    ("ADDRESS", 21, |row| Cell::from(one_line(&row.address))),
    ("ZONE", 12, |row| Cell::from(one_line(&row.zone))),
    ("VERSION", 10, |row| Cell::from(one_line(&row.version))),
];

fn draw_nodes(frame: &mut Frame<'_>, area: Rect, screen: &mut Screen) {
    let labels =
        screen.snapshot.fleet.nodes.iter().filter(|row| !is_gone(row)).map(|row| node::title(row).chars().count());
    let longest = u16::try_from(labels.max().unwrap_or(0)).unwrap_or(u16::MAX).min(area.width / 2);
    let mut left = area.width.saturating_sub(2);
    let columns: Vec<NodeColumn> = NODE_COLUMNS
        .into_iter()
        .map(|(head, width, cell)| (head, if head == "NODE" { width.max(longest) } else { width }, cell))
        .take_while(|(_, width, _)| {
            let fits = left >= *width;
            left = left.saturating_sub(width + 1);
            fits
        })
        .collect();
    let layout: Vec<_> = columns.iter().map(|(head, width, _)| (*head, Length(*width))).collect();
    let nodes = screen.snapshot.fleet.nodes.iter().filter(|row| !is_gone(row));
    let rows = nodes.map(|row| Row::new(columns.iter().map(|(.., cell)| cell(row)))).collect();
    draw_table(frame, area, screen, Part::Nodes, "nodes", &layout, rows);
}
/// Removed for good: of no more interest here.
fn is_gone(row: &NodeRow) -> bool {
    row.standing == Standing::Removed
}

fn standing(row: &NodeRow) -> Cell<'static> {
    let style = match row.standing {
        Standing::Active if row.draining || row.limited || row.is_silent() => Style::new().yellow(),
        Standing::Active => Style::new().green(),
        Standing::Expired => Style::new().red(),
        _ => Style::new().dim(),
    };
    Cell::from(row.standing_word()).style(style)
}

fn role(row: &NodeRow) -> Cell<'static> {
    let style = if row.role == NodeRole::Leader { Style::new().bold() } else { Style::new() };
    Cell::from(row.role.as_str()).style(style)
}

/// `■■□□ 2/4`
fn slots(row: &NodeRow) -> String {
    let cells = row.slots.min(SLOT_BAR);
    let full = match row.slots_busy {
        Some(busy) if row.slots > 0 => (busy.min(row.slots) * cells).div_ceil(row.slots),
        _ => 0,
    };
    let drawn = "■".repeat(full as usize) + &"□".repeat((cells - full) as usize);
    format!("{drawn} {}", node::slots(row))
}

fn draw_policies(frame: &mut Frame<'_>, area: Rect, screen: &mut Screen) {
    let layout = [
        ("POLICY", Min(16)),
        ("DONE", Length(u16::try_from(BAR).unwrap_or(u16::MAX) + 5)),
        ("", Length(15)),
        ("RUNNING", Length(8)),
        ("WAITING", Length(8)),
        ("APPROVAL", Length(9)),
        ("TROUBLED", Length(8)),
    ];
    let rows = screen.snapshot.policies.iter().map(policy_row).collect();
    draw_table(frame, area, screen, Part::Policies, "policies", &layout, rows);
}

fn policy_row(policy: &PolicyRow) -> Row<'static> {
    let counts = Counts::of(policy);
    let number = |count: u32| Cell::from(output::number(count.into()));
    let coloured = |count: u32, style: Style| number(count).style(if count > 0 { style } else { Style::new() });
    let wanted = counts.all.saturating_sub(counts.ended);
    Row::new(vec![
        Cell::from(one_line(&policy.name.0)),
        Cell::from(bar(u64::from(counts.committed), u64::from(wanted), BAR)).style(Style::new().green()),
        Cell::from(format!("{} of {}", output::number(counts.committed.into()), output::number(wanted.into()))),
        number(counts.running),
        number(counts.waiting),
        coloured(counts.approval, Style::new().yellow()),
        coloured(counts.troubled, Style::new().red()),
    ])
}

fn draw_problems(frame: &mut Frame<'_>, area: Rect, screen: &mut Screen) {
    let layout = [
        ("SINCE", Length(20)),
        ("TABLE", Min(24)),
        ("PHASE", Length(12)),
        ("FROM", Length(12)),
        ("PROBLEM", Length(22)),
        ("POLICY", Min(16)),
    ];
    let rows = screen.snapshot.problems.iter().map(problem_row).collect();
    draw_table(frame, area, screen, Part::Problems, "problems", &layout, rows);
}

fn problem_row(row: &MigrationRow) -> Row<'static> {
    let colour = if row.condition.is_grave() { Color::Red } else { Color::Yellow };
    Row::new(vec![
        Cell::from(output::time(row.changed_at)),
        Cell::from(one_line(&row.dataset.to_string())),
        Cell::from(row.phase.label()).style(colour),
        Cell::from(row.from.map(Phase::label).unwrap_or_default()),
        Cell::from(row.problem.map_or("", |code| code.as_str())),
        Cell::from(one_line(&row.policy.0)),
    ])
}

fn draw_table(
    frame: &mut Frame<'_>,
    area: Rect,
    screen: &mut Screen,
    part: Part,
    name: &str,
    layout: &[(&'static str, Constraint)],
    rows: Vec<Row<'_>>,
) {
    let (lines, room) = (rows.len(), usize::from(area.height.saturating_sub(FRAME_LINES)));
    let first = screen.first(part, lines, room);
    let last = (first + room).min(lines);
    let title = match lines {
        0 => format!(" {name}: none "),
        _ if last - first == lines => format!(" {name}: {lines} "),
        _ => format!(" {name}: {} to {last} of {lines} ", first + 1),
    };
    let border = if screen.focus == part { Style::new().cyan() } else { Style::new().dim() };
    let block = Block::bordered().border_style(border).title(title);
    let heads = Row::new(layout.iter().map(|(head, _)| *head)).style(Style::new().bold());
    let shown = rows.into_iter().skip(first).take(room);
    frame.render_widget(Table::new(shown, layout.iter().map(|(_, width)| *width)).header(heads).block(block), area);
}

/// A bar of so many cells with its share behind it: `████░░░░  50%`.
pub(super) fn bar(done: u64, all: u64, cells: usize) -> String {
    let share = |of: u64| done.min(all).saturating_mul(of).checked_div(all).unwrap_or(0);
    let full = usize::try_from(share(cells as u64)).unwrap_or(cells);
    format!("{}{} {:>3}%", "█".repeat(full), "░".repeat(cells - full), share(100))
}

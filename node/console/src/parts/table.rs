//! A table that is written column by column. Each cell repeats its column's name, which narrow screens show in place of the head.

use maud::{Markup, Render, html};

/// A table in a region that scrolls sideways, also by keyboard.
pub(crate) struct Table<T> {
    label: String,
    class: Option<&'static str>,
    heads: Vec<Markup>,
    rows: Vec<TableRow<T>>,
}

struct TableRow<T> {
    item: T,
    id: Option<String>,
    class: Option<&'static str>,
    cells: Vec<Markup>,
}

impl<T: Copy> Table<T> {
    /// A table without columns. Screen readers announce the `label`.
    pub(crate) fn new(label: impl Into<String>, items: impl IntoIterator<Item = T>) -> Self {
        let row = |item| TableRow { item, id: None, class: None, cells: Vec::new() };
        Self { label: label.into(), class: None, heads: Vec::new(), rows: items.into_iter().map(row).collect() }
    }

    pub(crate) fn class(self, class: &'static str) -> Self {
        Self { class: Some(class), ..self }
    }

    /// Gives each row an id, by which links and live updates find it.
    pub(crate) fn ids(mut self, id: impl Fn(T) -> String) -> Self {
        for row in &mut self.rows {
            row.id = Some(id(row.item));
        }
        self
    }

    /// Shows some of the rows as faulty.
    pub(crate) fn faulty(mut self, is_faulty: impl Fn(T) -> bool) -> Self {
        for row in &mut self.rows {
            row.class = is_faulty(row.item).then_some("del");
        }
        self
    }

    /// Adds a column whose `th` and `td` elements the caller writes.
    pub(crate) fn custom(mut self, head: Markup, cell: impl Fn(T) -> Markup) -> Self {
        self.heads.push(head);
        for row in &mut self.rows {
            row.cells.push(cell(row.item));
        }
        self
    }

    /// Adds the column that names the rows.
    pub(crate) fn heading<R: Render>(self, name: &str, cell: impl Fn(T) -> R) -> Self {
        self.custom(head(name), |item| html! { th scope="row" { (cell(item)) } })
    }

    /// Adds the column that names the rows, for names that may need several lines.
    pub(crate) fn wrapped_heading<R: Render>(self, name: &str, cell: impl Fn(T) -> R) -> Self {
        self.custom(head(name), |item| html! { th.wrap scope="row" { (cell(item)) } })
    }

    pub(crate) fn column<R: Render>(self, name: &str, cell: impl Fn(T) -> R) -> Self {
        self.custom(head(name), |item| html! { td data-label=(name) { (cell(item)) } })
    }

    /// Adds a column whose cells may need several lines.
    pub(crate) fn wrapped<R: Render>(self, name: &str, cell: impl Fn(T) -> R) -> Self {
        self.custom(head(name), |item| html! { td.wrap data-label=(name) { (cell(item)) } })
    }

    /// Adds a column that is aligned to the right.
    pub(crate) fn number<R: Render>(self, name: &str, cell: impl Fn(T) -> R) -> Self {
        let head = html! { th.number scope="col" { (name) } };
        self.custom(head, |item| html! { td.number data-label=(name) { (cell(item)) } })
    }

    /// Adds a column of checkboxes, whose name only screen readers announce.
    pub(crate) fn ticks(self, name: &str, cell: impl Fn(T) -> Markup) -> Self {
        let head = html! { th.tick scope="col" { span.unseen { (name) } } };
        self.custom(head, |item| html! { td.tick { (cell(item)) } })
    }

    /// Adds a column of buttons, whose name only screen readers announce.
    pub(crate) fn buttons(self, name: &str, cell: impl Fn(T) -> Markup) -> Self {
        self.custom(head(html! { span.unseen { (name) } }), |item| html! { td.action { (cell(item)) } })
    }
}

fn head(name: impl Render) -> Markup {
    html! { th scope="col" { (name) } }
}

impl<T> Render for Table<T> {
    fn render(&self) -> Markup {
        html! {
            div.scrolls tabindex="0" role="region" aria-label=(self.label) {
                table class=[self.class] {
                    thead { tr { @for head in &self.heads { (head) } } }
                    tbody {
                        @for row in &self.rows {
                            tr class=[row.class] id=[&row.id] { @for cell in &row.cells { (cell) } }
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cell_has_the_name_and_the_alignment_of_its_column() {
        let table = Table::new("Sizes", [("a<b", 1), ("c", 0)])
            .ids(|(_, size)| format!("size-{size}"))
            .faulty(|(_, size)| size == 0)
            .heading("Table", |(name, _)| name)
            .number("Size", |(_, size)| size);
        let expected = concat!(
            r#"<div class="scrolls" tabindex="0" role="region" aria-label="Sizes"><table>"#,
            r#"<thead><tr><th scope="col">Table</th><th class="number" scope="col">Size</th></tr></thead><tbody>"#,
            r#"<tr id="size-1"><th scope="row">a&lt;b</th><td class="number" data-label="Size">1</td></tr>"#,
            r#"<tr class="del" id="size-0"><th scope="row">c</th><td class="number" data-label="Size">0</td></tr>"#,
            "</tbody></table></div>",
        );
        assert_eq!(table.render().into_string(), expected);
    }
}

//! Finds the cell of a row that speaks most strongly against its booking.
//!
//! In JSON, each row may add a column, and all rows may inherit many. Reading every column for
//! every row would take quadratic time, so missing and inherited cells are judged once per list.

use std::collections::HashMap;

use super::table::{Fields, Row, Table};

/// The column of a cell that speaks against a booking. The strongest sorts first: a cancellation in
/// any column, and otherwise the first column that raises a doubt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Objection {
    Cancelled(usize),
    Doubt(usize),
}

impl Objection {
    const fn column(self) -> usize {
        let (Self::Cancelled(at) | Self::Doubt(at)) = self;
        at
    }
}

/// The objections that several rows may have in common. Each list is sorted.
#[derive(Default)]
pub(super) struct SharedObjections {
    of_missing_cells: Vec<Objection>,
    /// By the object around the rows.
    inherited: HashMap<*const Fields, Vec<Objection>>,
}

impl SharedObjections {
    /// `judge` takes a column and the text of its cell.
    pub(super) fn find(table: &Table, judge: impl Fn(usize, &str) -> Option<Objection>) -> Self {
        let names = table.names.as_deref().unwrap_or_default();
        let mut inherited = HashMap::new();
        for outer in table.rows.iter().flat_map(|(_, row)| row.outer_objects()) {
            inherited.entry(std::ptr::from_ref(outer)).or_insert_with(|| {
                sorted(outer.shared_cells(names).filter_map(|(at, cell)| judge(at, cell)))
            });
        }
        Self {
            of_missing_cells: sorted((0..names.len()).filter_map(|at| judge(at, ""))),
            inherited,
        }
    }

    /// Takes a row of the same table, and the same `judge`.
    pub(super) fn strongest(
        &self,
        row: &Row,
        names: &[String],
        judge: impl Fn(usize, &str) -> Option<Objection>,
    ) -> Option<Objection> {
        let in_column = |at: usize| judge(at, row.cell(at, &names[at]));
        // The row or a nearer object may have another cell in that column.
        let applies = |shared: &Objection| in_column(shared.column()) == Some(*shared);
        let shared = row
            .outer_objects()
            .map(|outer| &self.inherited[&std::ptr::from_ref(outer)])
            .chain([&self.of_missing_cells])
            .filter_map(|objections| objections.iter().copied().find(applies));
        row.own_columns(names).into_iter().filter_map(in_column).chain(shared).min()
    }
}

fn sorted(objections: impl Iterator<Item = Objection>) -> Vec<Objection> {
    let mut objections = Vec::from_iter(objections);
    objections.sort_unstable();
    objections
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use super::super::ExportFormat;
    use super::*;

    /// The second column must not be empty.
    fn judge(at: usize, cell: &str) -> Option<Objection> {
        match (at, cell) {
            (_, "cancelled") => Some(Objection::Cancelled(at)),
            (_, "failed") | (1, "") => Some(Objection::Doubt(at)),
            _ => None,
        }
    }

    #[allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    fn table_of(objects: impl Iterator<Item = Fields>) -> Table {
        Table::of_objects(objects.collect(), &ExportFormat::default()).unwrap()
    }

    /// Every object with up to two fields.
    fn all_objects(outer: Option<Fields>) -> Vec<Fields> {
        let outer = outer.map(Rc::new);
        let cells = [None, Some(""), Some("ok"), Some("failed"), Some("cancelled")];
        let field = |(name, cell): (&str, Option<&str>)| Some((name.to_owned(), cell?.to_owned()));
        let pairs = cells.into_iter().flat_map(|a| cells.map(|b| [("a", a), ("b", b)]));
        pairs.map(|pair| Fields::new(pair.into_iter().filter_map(field), outer.clone())).collect()
    }

    #[test]
    fn the_result_is_that_of_reading_every_column() {
        let orders = all_objects(None).into_iter().map(Some).flat_map(all_objects);
        let table = table_of(orders.map(Some).flat_map(all_objects));
        let names = table.names.clone().unwrap_or_default();
        let shared = SharedObjections::find(&table, judge);
        for (place, row) in &table.rows {
            let of_all =
                names.iter().enumerate().filter_map(|(at, name)| judge(at, row.cell(at, name)));
            assert_eq!(shared.strongest(row, &names, judge), of_all.min(), "{place}");
        }
    }

    #[test]
    fn the_work_follows_the_number_of_fields() {
        const ROWS: usize = 500;
        for cell in ["ok", "failed"] {
            let field = |number: usize| (format!("status {number}"), cell.to_owned());
            let outer = Some(Rc::new(Fields::new((ROWS..2 * ROWS).map(field), None)));
            let rows = (0..ROWS).map(|number| Fields::new([field(number)], outer.clone()));
            let table = table_of(rows);
            let names = table.names.clone().unwrap_or_default();
            let calls = Cell::new(0);
            let counting = |at, cell: &str| {
                calls.set(calls.get() + 1);
                judge(at, cell)
            };
            let shared = SharedObjections::find(&table, counting);
            for (_, row) in &table.rows {
                shared.strongest(row, &names, counting);
            }
            assert!(calls.get() < 10 * ROWS, "{cell}: {} cells were judged", calls.get());
        }
    }
}

//! A list as columns and rows, whatever its format.
//!
//! Memory must follow the size of the file. So a row of JSON stores only the fields that it has,
//! and shares those of the objects around it with its neighbours.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::rc::Rc;

use super::{ExportFormat, ListError, RowPosition};

/// The most cells in a row, as in Excel.
pub(super) const MAX_CELLS: usize = 16_384;
/// The longest row of a list that is no JSON.
pub(super) const MAX_LINE_BYTES: usize = 1 << 20;

/// A row reads only this much of a shared field, because each row may copy it as its status. No
/// booking id and no known status is this long.
const SHARED_CELL_CHARS: usize = 300;

/// What the cells of a table hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CellForm {
    /// Text alone.
    Plain,
    /// A cell of a line keeps its padding. A field of an object stays JSON, and so keeps its type.
    AsWritten,
}

pub(super) struct Table {
    /// The names of the columns. `None`: there is no header.
    pub(super) names: Option<Vec<String>>,
    pub(super) rows: Vec<(RowPosition, Row)>,
    /// Only white space separates the columns, so an empty cell leaves no trace.
    pub(super) is_split_at_spaces: bool,
}

pub(super) enum Row {
    /// A line of text, with its cells in the order of the columns.
    Line(Cells),
    Object(Fields),
}

/// Several texts in one allocation. A `String` each would take over 50 bytes per cell.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Cells {
    text: Box<str>,
    ends: Box<[u32]>,
}

impl<T: AsRef<str>> FromIterator<T> for Cells {
    fn from_iter<I: IntoIterator<Item = T>>(cells: I) -> Self {
        let mut text = String::new();
        let push = |cell: T| {
            text.push_str(cell.as_ref());
            // The largest list has 512 MiB.
            u32::try_from(text.len()).unwrap_or(u32::MAX)
        };
        let ends = Vec::from_iter(cells.into_iter().map(push));
        // Copies leave no gaps behind, as shrinking would.
        Self { text: text.as_str().into(), ends: ends.as_slice().into() }
    }
}

impl Cells {
    pub(super) const fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns an empty text beyond the last cell.
    pub(super) fn get(&self, at: usize) -> &str {
        let Some(end) = self.ends.get(at) else { return "" };
        let start = at.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.text[start as usize..*end as usize]
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        (0..self.len()).map(|at| self.get(at))
    }

    pub(super) fn concat(&self) -> &str {
        &self.text
    }
}

/// The fields of a JSON object, and those that it inherits from the objects around it.
#[derive(Default)]
pub(super) struct Fields {
    /// Each name, followed by its cell. Sorted by name.
    own: Cells,
    outer: Option<Rc<Self>>,
}

impl Fields {
    /// Of several fields with one name, the last counts.
    pub(super) fn new(
        own: impl IntoIterator<Item = (String, String)>,
        outer: Option<Rc<Self>>,
    ) -> Self {
        let sorted = BTreeMap::from_iter(own);
        Self { own: sorted.iter().flat_map(|(name, cell)| [name, cell]).collect(), outer }
    }

    fn own(&self) -> impl Iterator<Item = (&str, &str)> {
        (0..self.own.len()).step_by(2).map(|at| (self.own.get(at), self.own.get(at + 1)))
    }

    fn get_own(&self, name: &str) -> Option<&str> {
        let (mut low, mut high) = (0, self.own.len() / 2);
        while low < high {
            let middle = low.midpoint(high);
            match self.own.get(2 * middle).cmp(name) {
                Ordering::Less => low = middle + 1,
                Ordering::Equal => return Some(self.own.get(2 * middle + 1)),
                Ordering::Greater => high = middle,
            }
        }
        None
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.get_own(name)
            .or_else(|| self.ancestors().find_map(|outer| outer.get_own(name)).map(shared_part))
    }

    /// Returns its own cells with their columns, as a row inside it reads them.
    pub(super) fn shared_cells(&self, names: &[String]) -> impl Iterator<Item = (usize, &str)> {
        self.own().map(|(name, cell)| (column_of(name, names), shared_part(cell)))
    }

    fn ancestors(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(self.outer.as_deref(), |fields| fields.outer.as_deref())
    }

    /// Returns its own fields, and the inherited ones that are not `seen` yet.
    fn unseen<'a>(
        &'a self,
        seen: &mut HashSet<*const Self>,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let new = self.ancestors().take_while(|outer| seen.insert(std::ptr::from_ref(*outer)));
        self.own().chain(new.flat_map(Self::own))
    }
}

fn shared_part(cell: &str) -> &str {
    cell.char_indices().nth(SHARED_CELL_CHARS).map_or(cell, |(end, _)| &cell[..end])
}

/// The `names` of a table of objects are sorted.
fn column_of(name: &str, names: &[String]) -> usize {
    names.partition_point(|other| other.as_str() < name)
}

impl Row {
    /// The columns whose cells are neither missing nor inherited.
    pub(super) fn own_columns(&self, names: &[String]) -> Vec<usize> {
        match self {
            Self::Line(cells) => (0..cells.len().min(names.len())).collect(),
            Self::Object(fields) => fields.own().map(|(name, _)| column_of(name, names)).collect(),
        }
    }

    /// The objects from which the row inherits cells.
    pub(super) fn outer_objects(&self) -> impl Iterator<Item = &Fields> {
        let fields = match self {
            Self::Line(_) => None,
            Self::Object(fields) => Some(fields),
        };
        fields.into_iter().flat_map(Fields::ancestors)
    }

    /// The number of cells in a line. An object fits any header.
    pub(super) const fn width(&self) -> Option<usize> {
        match self {
            Self::Line(cells) => Some(cells.len()),
            Self::Object(_) => None,
        }
    }

    /// Returns the cell in the column with this index and name, or an empty text.
    pub(super) fn cell(&self, at: usize, name: &str) -> &str {
        match self {
            Self::Line(cells) => cells.get(at),
            Self::Object(fields) => fields.get(name).unwrap_or_default(),
        }
    }
}

impl Table {
    /// Makes a column for each name that any object has, in sorted order.
    pub(super) fn of_objects(
        objects: Vec<Fields>,
        format: &ExportFormat,
    ) -> Result<Self, ListError> {
        let mut seen = HashSet::new();
        let mut names = BTreeSet::new();
        for object in &objects {
            names.extend(object.unseen(&mut seen).map(|(name, _)| name));
            format.check_count(names.len())?;
        }
        let names = Some(names.into_iter().map(Into::into).collect());
        let rows = (1..).map(RowPosition::Object).zip(objects.into_iter().map(Row::Object));
        Ok(Self { names, rows: rows.collect(), is_split_at_spaces: false })
    }

    /// Calls `visit` with the column and the whole text of each cell, once for a shared cell.
    pub(super) fn for_each_cell(&self, visit: impl FnMut(usize, &str)) {
        self.for_each_cell_of(self.rows.iter().map(|(_, row)| row), visit);
    }

    /// Like [`Self::for_each_cell`], for some of the rows.
    pub(super) fn for_each_cell_of<'a>(
        &self,
        rows: impl IntoIterator<Item = &'a Row>,
        mut visit: impl FnMut(usize, &str),
    ) {
        let names = self.names.as_deref().unwrap_or_default();
        let mut seen = HashSet::new();
        for row in rows {
            match row {
                Row::Line(cells) => cells.iter().enumerate().for_each(|(at, cell)| visit(at, cell)),
                Row::Object(fields) => {
                    for (name, cell) in fields.unseen(&mut seen) {
                        visit(column_of(name, names), cell);
                    }
                }
            }
        }
    }
}

//! Runs the commands of `backups.md` and `restore.md` in a shell, as they are printed there.

use super::callers::ACCOUNTS;
use super::system::System;
use crate::common::postgres::Programs;
use crate::support::Engine;
use crate::support::database::Database;
use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

const PAGE: &str = include_str!("../../../../../docs/operate/backups.md");

/// Returns the steps of the page.
pub fn steps() -> &'static str {
    include_str!("../../../../../docs/operate/restore.md")
}

/// Finds the first command that begins with these words.
fn find_command(text: &str, beginning: &str) -> String {
    let text = text.replace("\\\n", "");
    let mut lines = text.lines().map(|line| line.trim().trim_start_matches("$ "));
    let found = lines.find(|line| line.starts_with(beginning));
    found.unwrap_or_else(|| panic!("the page lacks `{beginning}`")).to_owned()
}

/// Finds the `read` block before this command, and returns it with the variables that it reads.
fn find_prompts(command: &str) -> (&'static str, Vec<&'static str>) {
    let before = steps().split(command).next().unwrap();
    let line = before.lines().rfind(|line| line.contains("IFS= read -r ")).unwrap();
    (line, line.split(';').filter_map(|part| part.trim().strip_prefix("IFS= read -r ")).collect())
}

pub struct Terminal<'a> {
    case: &'a Case,
    system: &'a System,
    skipped: Option<&'static str>,
    /// PostgreSQL is restored into a new database.
    restored: Option<Database>,
}

impl<'a> Terminal<'a> {
    pub fn new(case: &'a Case, system: &'a System, skipped: Option<&'static str>) -> Self {
        Self { case, system, skipped, restored: None }
    }

    fn database(&self) -> &Database {
        self.restored.as_ref().unwrap_or(&self.case.database)
    }

    fn program(&self, name: &'static str) -> Setup {
        let setup = self.case.program(name).set("DATABASE_URL", self.database().url());
        self.system.configure(setup, self.case.folder())
    }

    pub async fn start_server(&self) -> Service {
        self.program("api").start().await
    }

    pub async fn has_keys_in_progress(&self) -> bool {
        let count = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";
        self.database().number(count).await > 0
    }

    /// Turns the keys of the guests whose names begin so into finally released ones.
    pub async fn release_keys_of(&self, guests: &str) {
        let theirs = format!("FROM reservation WHERE reserved_by LIKE '{guests}%'");
        let sql = format!(
            "UPDATE idempotency_key SET state = 'released', answer_status = NULL, \
             answer_content_type = NULL, answer_location = NULL, answer_etag = NULL, \
             answer_body = NULL, completed_at_ms = NULL, accepted_at_ms = NULL \
             WHERE reference IN (SELECT id {theirs}); DELETE {theirs}"
        );
        self.database().execute(&sql).await;
    }

    /// Lets all completed keys expire: those with a 202 before the backup, and the others during the
    /// outage.
    pub async fn expire_keys(&self) {
        let sql = "UPDATE idempotency_key SET expires_at_ms = 1 WHERE state = 'completed'; \
             DELETE FROM idempotency_key WHERE state = 'completed' AND accepted_at_ms IS NOT NULL";
        self.database().execute(sql).await;
    }

    pub fn save(&self, name: &str, lines: &[String]) {
        std::fs::write(self.case.folder().join(name), lines.join("\n")).unwrap();
    }

    async fn shell(&self, line: &str) -> Exit {
        let shell =
            self.program("reservation-ctl").wrapped_by(&format!("PATH=${{1%/*}}:$PATH; {line}"));
        let exit = shell.run().await;
        eprintln!("$ {line}\n{}{}", exit.stdout, exit.stderr);
        exit
    }

    /// Runs the step's command that begins with these words. It fills in the placeholders, and leaves
    /// out a flag whose value is empty. It types the value of a `$variable` at the page's prompt.
    pub async fn try_run(&self, beginning: &str, values: &[(&str, &str)]) -> Exit {
        if self.skipped.is_some_and(|word| beginning.contains(word)) {
            return Exit { status: Some(0), stdout: String::new(), stderr: String::new() };
        }
        let command = format!("reservation-ctl {beginning}");
        let mut words = Vec::new();
        for word in find_command(steps(), &command).split_whitespace() {
            match values.iter().find(|(placeholder, _)| word.contains(placeholder)) {
                Some((variable, value)) if variable.starts_with('$') => {
                    words.extend((!value.is_empty()).then(|| word.to_owned()));
                }
                Some((_, "")) => drop(words.pop()),
                Some((placeholder, value)) => words.push(word.replace(placeholder, value)),
                None => words.push(word.to_owned()),
            }
        }
        let line = words.join(" ");
        if !line.contains('$') {
            return self.shell(&line).await;
        }
        let (prompts, variables) = find_prompts(&command);
        let typed = |variable| {
            let given = values.iter().find(|(name, _)| name.strip_prefix('$') == Some(variable));
            given.map_or("", |(_, value)| value).to_owned()
        };
        self.save("typed", &Vec::from_iter(variables.into_iter().map(typed)));
        self.shell(&format!("{{ {prompts}; }} <typed >/dev/null; {line}")).await
    }

    /// Returns the output. After a skipped step, any later command may fail.
    pub async fn run(&self, beginning: &str, values: &[(&str, &str)]) -> String {
        let exit = self.try_run(beginning, values).await;
        assert!(exit.status == Some(0) || self.skipped.is_some(), "{beginning}: {exit:?}");
        exit.stdout
    }

    pub async fn create_token(&self, account: usize) -> String {
        self.run("token create", &[("ACCOUNT", ACCOUNTS[account])]).await.trim().to_owned()
    }

    pub async fn back_up(&self) {
        self.run_for_database("reservation-ctl database backup", "pg_dump").await;
    }

    pub async fn restore(&mut self) {
        match self.case.engine {
            Engine::Sqlite => self.case.database.close_idle_connection().await,
            engine => self.restored = Some(Database::create(engine, self.case.folder()).await),
        }
        self.run_for_database("reservation-ctl database restore", "pg_restore").await;
    }

    async fn run_for_database(&self, sqlite: &str, postgres: &str) {
        let line = match self.case.engine {
            Engine::Sqlite => find_command(PAGE, sqlite),
            Engine::Postgres => {
                let program = Programs::find().expect("PostgreSQL's programs").path_of(postgres);
                find_command(PAGE, postgres)
                    .replace(postgres, &program.display().to_string())
                    .replace("postgres://owner@db.example/restored", &self.database().url())
            }
        };
        self.shell(&line.replace("/backup/", "")).await.expect_success();
    }

    pub async fn remove_restored_database(&self) {
        if let Some(restored) = &self.restored {
            restored.remove().await;
        }
    }
}

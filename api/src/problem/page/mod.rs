//! The page at a problem's `type`. It says what happened and what to do, and may have a command
//! that shows the problem.

mod english;
mod examples;
mod japanese;

use crate::problem::{Code, language::Language};

pub(crate) use examples::Server;

/// Words between backticks are shown as code.
struct ProblemPageText {
    /// Also says whether anything was booked.
    happened: &'static str,
    to_do: &'static str,
}

/// The headings and links of a page, and the advice that belongs to its `retry`.
struct ProblemPageLabels {
    retry: &'static str,
    advice: &'static str,
    happened: &'static str,
    to_do: &'static str,
    example: &'static str,
    set_token: &'static str,
    all_docs: &'static str,
    other_language: &'static str,
}

/// Returns a self-contained HTML page without scripts. Its relative links work under any sub-path.
pub(crate) fn page(code: Code, language: Language, server: Server<'_>) -> String {
    let (text, frame, other) = match language {
        Language::English => {
            (english::text(code), english::labels(code.retry()), Language::Japanese)
        }
        Language::Japanese => {
            (japanese::text(code), japanese::labels(code.retry()), Language::English)
        }
    };
    let status = code.status();
    let example = server.command(code).map_or_else(String::new, |command| {
        let mut parts = vec![format!("<h2>{}</h2>", frame.example)];
        if command.contains(examples::TOKEN_VARIABLE) {
            parts.push(format!("<p>{}</p>", render_inline_code(frame.set_token)));
        }
        parts.push(format!("<pre><code>{}</code></pre>\n", escape(&command)));
        parts.join("\n")
    });
    format!(
        r#"<!doctype html>
<html lang="{lang}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{title} ({name})</title>
<style>
:root {{ color-scheme: light dark; }}
body {{ font: 1rem/1.6 system-ui, sans-serif; max-width: 44rem; margin: 2rem auto; padding: 0 1rem; }}
h1 {{ line-height: 1.25; margin-bottom: 0; }}
h2 {{ font-size: 1.1rem; margin: 1.5rem 0 .25rem; }}
p {{ margin: .25rem 0; }}
code, pre {{ font-family: ui-monospace, monospace; font-size: .9em; }}
pre {{ border: 1px solid; border-radius: .4rem; padding: .75rem; overflow-x: auto; }}
nav {{ margin-top: 2rem; }}
</style>
</head>
<body>
<main>
<h1>{title}</h1>
<p><code>{name}</code> &middot; {status}</p>
<h2>{retry_heading}</h2>
<p><code>retry: {retry}</code></p>
<p>{advice}</p>
<h2>{happened_heading}</h2>
<p>{happened}</p>
<h2>{to_do_heading}</h2>
<p>{to_do}</p>
{example}</main>
<nav><a href="../docs">{all_docs}</a> &middot; <a href="?lang={other_tag}" lang="{other_tag}" hreflang="{other_tag}">{other_language}</a></nav>
</body>
</html>
"#,
        lang = language.tag(),
        title = escape(code.title(language)),
        name = code.as_str(),
        retry_heading = frame.retry,
        retry = code.retry().as_str(),
        advice = render_inline_code(frame.advice),
        happened_heading = frame.happened,
        happened = render_inline_code(text.happened),
        to_do_heading = frame.to_do,
        to_do = render_inline_code(text.to_do),
        all_docs = frame.all_docs,
        other_tag = other.tag(),
        other_language = frame.other_language,
    )
}

/// Escapes the text and shows words between backticks as code.
fn render_inline_code(text: &str) -> String {
    escape(text)
        .split('`')
        .enumerate()
        .map(|(i, part)| if i % 2 == 1 { format!("<code>{part}</code>") } else { part.to_owned() })
        .collect()
}

pub(crate) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::body::BodyLimits;
    use strum::VariantArray;

    #[test]
    fn every_code_has_a_complete_page_in_both_languages() {
        for &code in Code::VARIANTS {
            for (language, text) in [
                (Language::English, english::text(code)),
                (Language::Japanese, japanese::text(code)),
            ] {
                let url = "https://shop.example/booking";
                let server = Server {
                    url,
                    is_open: true,
                    uses_sandbox: true,
                    limits: BodyLimits::default(),
                };
                let html = page(code, language, server);
                assert!(
                    html.starts_with("<!doctype html>")
                        && html.contains(&format!("<html lang=\"{}\">", language.tag()))
                );
                assert!(
                    html.contains(code.title(language))
                        && html.contains(code.as_str())
                        && html.contains(code.status().as_str())
                );
                assert!(
                    html.contains("https://shop.example/booking/") == html.contains("curl ")
                        && !html.contains("://127.0.0.1"),
                    "{code:?}"
                );
                assert!(!html.contains("<script") && !html.contains("src="), "{code:?}");
                // Interactive zsh would take a comment for a command.
                assert!(!server.command(code).unwrap_or_default().contains('#'), "{code:?}");
                for words in [text.happened, text.to_do] {
                    assert!(words.matches('`').count() % 2 == 0, "{code:?}: {words}");
                    assert_eq!(
                        words.is_ascii(),
                        language == Language::English,
                        "{code:?}: {words}"
                    );
                }
            }
        }
    }

    #[test]
    fn html_in_a_text_is_escaped() {
        assert_eq!(
            render_inline_code("a `<b>` & \"c\""),
            "a <code>&lt;b&gt;</code> &amp; &quot;c&quot;"
        );
    }
}

//! The texts of the pages in Japanese.

use crate::problem::page::{ProblemPageLabels, ProblemPageText};
use crate::problem::{Code, Retry};

pub(super) fn labels(retry: Retry) -> ProblemPageLabels {
    ProblemPageLabels {
        retry: "リトライできますか",
        advice: match retry {
            Retry::SameKey => {
                "はい。`Retry-After` の秒数だけ待ってから、同じリクエストをもう一度送ってください。`Idempotency-Key` \
                 を付けている場合は、同じキーを使ってください。"
            }
            Retry::Corrected => {
                "はい。リクエストを修正してから送ってください。キーは変えないでください。以前の試行が反映されている可能性があり、新しいキーで送ると二重に予約されるおそれがあります。"
            }
            Retry::NewKey => {
                "この内容ではできません。このキーは以前のリクエストに使われており、そちらが反映されている可能性があります。新しいキーで `POST` すると、二重に予約されるおそれがあります。"
            }
            Retry::Never => {
                "いいえ。このレスポンスは最終的なものです。もう一度送っても結果は変わりません。"
            }
            Retry::Ask => {
                "新しいキーを作らないでください。すでに予約されている可能性があり、新しいキーで送ると二重に予約されるおそれがあります。後で同じリクエストを同じキーでもう一度送るか、運用担当者に問い合わせてください。"
            }
        },
        happened: "何が起きたか",
        to_do: "どうすればよいか",
        example: "試してみる",
        set_token: "先に、呼び出し元のトークンを `TOKEN` に設定してください。",
        all_docs: "API ドキュメント",
        other_language: "English",
    }
}

pub(super) fn text(code: Code) -> ProblemPageText {
    match code {
        Code::KeyMissing => ProblemPageText {
            happened: "リクエストに `Idempotency-Key` ヘッダーがありません。リトライしても二重に予約されないように、`POST` と `PATCH` \
                 にはこのヘッダーが必要です。今回の試行では何も行われていません。",
            to_do: "新しいリクエストごとに、UUID などのランダムなキーを 1 つ作ってください。キーを保存し、最初のリクエストにも、リトライにも、同じキーを付けて送ってください。",
        },
        Code::KeyMalformed => ProblemPageText {
            happened: "リクエストには、有効なキーを 1 つだけ付ける必要があります。このリクエストのヘッダーは、2 \
                 回送られている、リストになっている、閉じる引用符がない、空である、255 文字を超えている、表示可能な ASCII \
                 以外の文字を含む、引用符が必要な文字を引用符なしで含む、のいずれかです。今回の試行では何も行われていません。",
            to_do: "まず、テンプレートが展開されずに残っていないか、文字が `?` \
                 に化けていないかを確認してください。そのままでは、別々のリクエストが同じキーになります。\
                 そのうえでキーを二重引用符で囲み、ヘッダーを 1 行だけ送ってください: `Idempotency-Key: \
                 \"8e03978e-40d5-43e8-bc93-6894a57f9324\"`。引用符の中では、引用符を `\\\"`、バックスラッシュを `\\\\` \
                 と書きます。別のキーに替えてよいのは、すべての試行がこのエラーになった場合だけです。それ以外の試行があれば、すでに予約されている可能性があります。",
        },
        Code::RequestInvalid => ProblemPageText {
            happened: "ボディ、クエリパラメーター、またはヘッダーが API の仕様に合っていません。`errors` で、すべての誤りとその場所（JSON \
                 Pointer）を確認できます。今回の試行では何も行われていません。",
            to_do: "`errors` にある誤りをすべて修正してください。JSON \
                 は厳密に検査します。未知のフィールドや重複したフィールドはエラーになり、整数には小数点、指数、引用符を付けられません。",
        },
        Code::Unauthenticated => ProblemPageText {
            happened: "トークンがないか、登録されていないか、失効しています。今回の試行では何も行われていません。",
            to_do: "有効なトークンを `Authorization: Bearer TOKEN` で送ってください。Swagger UI では、Authorize \
                 を押して入力します。トークンは、運用担当者が `reservation-ctl token create --account NAME` \
                 で作成します。再送には同じアカウントのトークンを使ってください。別のアカウントでは二重に予約されます。",
        },
        Code::Forbidden => ProblemPageText {
            happened: "サーバーがトークンなしで動作しているため、同じマシンからのリクエストにだけ応答します。このリクエストは、`localhost` \
                 やループバックアドレス以外のホスト名を指定したか、プロキシを経由しています。または、運用担当者用の URL \
                 に、運用担当者用ではないトークンでアクセスしています。今回の試行では何も行われていません。",
            to_do: "`localhost` または `127.0.0.1` で、サーバーを直接呼び出してください。ほかの場所から呼び出す場合は、`reservation-ctl \
                 token create --account local`（リポジトリでは `cargo run --bin api token \
                 create --account local`）でトークンを作り、サーバーを起動し直し、トークンを付けて送ってください。これまでのキーは、アカウント `local` に属しています。運用担当者用のトークンは `--role operator` \
                 を付けて作ります。",
        },
        Code::NotFound => ProblemPageText {
            happened: "この URL は存在しないか、別のアカウントのものです。何も予約されずにキーが未使用に戻った場合は、その予約の URL もなくなります。",
            to_do: "URL を確認してください。リクエストをリトライしていた場合は、キーの保持期間内に限り、同じキーでもう一度送ってください。期限切れのキーでは二重に予約されるおそれがあるため、期間を過ぎたら `client_reference` で検索するか、運用担当者に問い合わせてください。",
        },
        Code::AnswerErased => ProblemPageText {
            happened: "このリクエストの結果はすでに確定していますが、保存されていたレスポンスに個人データが含まれていたため、運用担当者が消去しました。リクエストが反映されたかどうかは、このレスポンスからは分かりません。",
            to_do: "`GET /idempotency-keys/{key}`（`PATCH` のキーには `?operation=changeReservation` を付けます）でキーを調べてその予約を確認するか、運用担当者に問い合わせてください。新しいキーで送ると、二重に予約されるおそれがあります。",
        },
        Code::MethodNotAllowed => ProblemPageText {
            happened: "この URL は存在しますが、このメソッドには対応していません。",
            to_do: "`Allow` ヘッダーにあるメソッドを使ってください。",
        },
        Code::RequestTimeout => ProblemPageText {
            happened: "リクエスト全体が時間内に届きませんでした。今回の試行では何も行われていません。",
            to_do: "もう一度送ってください。",
        },
        Code::TooManyRequests => ProblemPageText {
            happened: "アカウントが新しいキーを作る頻度が上限を超えたか、サービスが同時に処理できるリクエスト数の上限に達しています。今回の試行では何も行われておらず、キーにも影響はありません。保存済みのレスポンスを受け取るだけのリクエストは、回数に含まれません。",
            to_do: "`Retry-After` の秒数だけ待ってから、同じキーでもう一度送ってください。",
        },
        Code::KeyInProgress => ProblemPageText {
            happened: "このキーの最初のリクエストがまだ処理中か、順番を待っています。一度始まった処理は、呼び出し元の接続が切れても続きます。",
            to_do: "`Retry-After` の秒数だけ待ってからもう一度送ると、レスポンスを受け取れます。`Prefer: wait=10` を付けると、サービスが最大 \
                 10 秒間、処理の完了を待ちます。",
        },
        Code::ReservationBusy => ProblemPageText {
            happened: "予約がまだ作成中であるか、この予約に対する別の変更が終わっていません。今回のリクエストの処理は始まっていません。",
            to_do: "`Retry-After` の秒数だけ待ち、予約を読み直してから、もう一度送ってください。",
        },
        Code::OutcomeUnknown => ProblemPageText {
            happened: "サービスは予約システムにリクエストを送信しましたが、反映されたかどうかはまだ分かっていません。",
            to_do: "このキーを使い続けてください。新しいキーで送ると、二重に予約されるおそれがあります。レスポンスに `Retry-After` \
                 があれば、サービスが後でもう一度確認するので、しばらくしてから同じリクエストを送ってください。なければ、運用担当者が結果を登録する必要があります。",
        },
        Code::VersionStale => ProblemPageText {
            happened: "予約は、読み取った後に変更されています。`If-Match` が現在の `ETag` と一致しません。今回の試行では何も変更されていません。",
            to_do: "予約を読み直し、変更がまだ必要かどうかを判断してください。必要であれば、新しい `ETag` を付けて送ってください。`ETag` が `W/` \
                 で始まる場合は、途中のプロキシが弱い `ETag` に変えています。`W/` を取り除いて送ってください。\
                 末尾に `-gzip` などが付いている場合も、同様に取り除いてください。",
        },
        Code::IfMatchMissing => ProblemPageText {
            happened: "リクエストに `If-Match` \
                 ヘッダーがありません。ほかの人の変更を上書きしないように、どのバージョンを変更するのかを指定する必要があります。今回の試行では何も変更されていません。",
            to_do: "予約を読み取り、その `ETag` を `If-Match` に入れて送ってください。",
        },
        Code::BodyTooLarge => ProblemPageText {
            happened: "ボディが、このサービスで受け付けられる大きさを超えています。今回の試行では何も行われていません。",
            to_do: "ボディを小さくしてください。`note` は 1000 文字までです。",
        },
        Code::MediaTypeUnsupported => ProblemPageText {
            happened: "ボディが UTF-8 の JSON として送られていないか、圧縮されています。今回の試行では何も行われていません。",
            to_do: "`Content-Type: application/json` を付け、`Content-Encoding` は付けずに送ってください。",
        },
        Code::KeyReused => ProblemPageText {
            happened: "このキーは以前、異なる内容のリクエスト、または別の予約に使われました。`mismatch` \
                 で、異なるフィールドを確認できます。予約だけが異なる場合は空です。今回の試行では何も行われていません。",
            to_do: "`GET /idempotency-keys/{key}`（`PATCH` のキーには `?operation=changeReservation` を付けます）でキーを調べ、その予約を確認してください。その予約が今回と同じ注文のものであれば、確定してから `PATCH` で変更します。`item_code` や予約者名を変える場合は、ID を指定してキャンセルし、204 を受け取ってから新しいキーで予約してください。それより前に新しいキーを使うと、予約が拒否されていない限り、二重予約になるおそれがあります。結果が出るまでは、最初とまったく同じリクエストを送ってください。別の注文の予約であれば、変更もキャンセルもしないでください。キーは注文ごとに別のものが必要です。",
        },
        Code::ReferenceReused => ProblemPageText {
            happened: "この `client_reference` には、内容の異なる予約、または処理中のリクエストがすでにあります。`mismatch` \
                 で、異なるフィールドを確認できます。確定済みまたはキャンセル済みの予約は、`reservation` に入っています。今回の試行では何も行われていません。",
            to_do: "この番号がどの注文に使われているかを確認してください。今回と同じ注文であれば、確定してから `PATCH` で変更します。同じ注文で `item_code` や予約者名を変える場合は、ID を指定してキャンセルし、204 を受け取ってから新しい番号で予約してください。それより前に新しい番号を使うと、二重予約になるおそれがあります。自分の最初のリクエストが処理中の間は、それとまったく同じリクエストを送ってください。別の注文であれば、変更もキャンセルもしないでください。番号は注文ごとに別のものが必要です。キャンセル済みの予約は変更できず、その番号で予約し直すこともできません。",
        },
        Code::BookingRejected => ProblemPageText {
            happened: "売り切れなどの理由で予約システムがリクエストを拒否したか、予約がもう変更できない状態になっています。予約システムが理由を返した場合は、`reason` \
                 と `reason_text` で確認できます。予約システムが `POST` または `PATCH` を拒否した場合、その結果はキーとともに保存されます。運用担当者が変更を有効にしていない間は、変更もこのエラーになります。",
            to_do: "リトライしないでください。変更やキャンセルが拒否された場合は、予約を読み直してください。予約が残っていると、新たな `POST` は二重予約になります。別のリクエストを送る場合は、別のキーを使ってください。",
        },
        Code::Internal => ProblemPageText {
            happened: "サービスでエラーが発生しました。予約されたかどうかは、キーとともに記録されています。",
            to_do: "同じキーでもう一度送ってください。繰り返し発生する場合は、運用担当者に知らせてください。",
        },
        Code::BookingSystemMisconfigured => ProblemPageText {
            happened: "予約システムが、このサービスからの呼び出しを受け付けていない（401、403、404 または 405）か、あるはずの予約が見つかりません。今回の試行では何も予約されていません。同じキーで再送できます。キャンセルの場合、予約は残っている可能性があります。",
            to_do: "運用担当者が設定を修正するか、予約を探す必要があります。その後、同じキーでもう一度送ってください。",
        },
        Code::BookingSystemUnavailable => ProblemPageText {
            happened: "予約システムに接続できなかったか、照会に明確な回答がありませんでした。今回の試行では何も予約されていません。同じキーで再送できます。",
            to_do: "`Retry-After` の秒数だけ待ってから、同じキーでもう一度送ってください。",
        },
        Code::BookingSystemBusy => ProblemPageText {
            happened: "予約システムが、現在これ以上のリクエストを受け付けていません。今回の試行では何も予約されていません。同じキーで再送できます。",
            to_do: "`Retry-After` の秒数だけ待ってから、同じキーでもう一度送ってください。",
        },
        Code::OutcomePending => ProblemPageText {
            happened: "サービスは予約システムにリクエストを送信しましたが、時間内に結果が分かりませんでした。反映されている可能性があります。サービスは確認を続けています。",
            to_do: "`Retry-After` の秒数だけ待ってから、同じキーでもう一度送ってください。結果が分かり次第、レスポンスを受け取れます。新しいキーは作らないでください。",
        },
        Code::StorageUnavailable => ProblemPageText {
            happened: "サービスがデータベースに接続できません。接続できるようになるまで、予約システムには何も送信しません。",
            to_do: "`Retry-After` の秒数だけ待ってから、同じキーでもう一度送ってください。",
        },
    }
}

// Starts Swagger UI, and adds what the steps of the page need.
// The server sends swagger_ui_prefill.js and this file as one module.
/* global SwaggerUIBundle, BODY, beginRequest, formOf, namesEarlier, parseJson, prefillOf, prefills, problemCode, resetBody, restoreUnfinished */
const newKey = () => '"' + (crypto.randomUUID ? crypto.randomUUID() : Date.now() + '-' + Math.random().toString(36).slice(2)) + '"';
const ui = document.getElementById('ui');
const language = navigator.language.startsWith('ja') ? 'ja' : 'en';
if (language === 'ja') document.querySelector('.try').replaceWith(document.getElementById('japanese').content);
document.querySelector('.try details').open = matchMedia('(min-width: 1100px)').matches;

// What the page says about a request, in the language of the guide.
const TEXTS = {
  en: {
    notSent: 'This attempt was not sent. Use only ASCII characters in {header}.',
    noResponse: 'No response. It may have taken effect, so send it again unchanged.',
    sameKey: 'Wait a moment, and send it again unchanged.',
    ask: 'It may have taken effect, so make no new key. Send it again later, or ask the operator.',
    sameTab: ' Stay in this tab, because no other one has this request.',
    accepted: 'Accepted. Read the outcome with GET /reservations/{id}.',
    fromGateway: '{status} from a gateway',
    replay: 'a replay of the stored response',
    noReplay: 'not a replay',
    keptField: 'This form kept its id for a retry, so it may name an earlier reservation. Check that before a new request.',
    namesEarlier: 'A creation has no final response yet. This form names another reservation, not that one.',
    restored: 'This form has a request from before the reload. It may have taken effect, so send it again unchanged.',
  },
  ja: {
    notSent: '今回の試行は送信されていません。{header} には ASCII 文字だけを使ってください。',
    noResponse: '応答がありません。反映されている可能性があるため、内容を変えずに再送してください。',
    sameKey: '少し待ってから、内容を変えずに再送してください。',
    ask: '反映されている可能性があるため、新しいキーは作らないでください。時間をおいて再送するか、運用担当者に問い合わせてください。',
    sameTab: 'ほかのタブには引き継がれないため、このタブで操作してください。',
    accepted: '受け付けました。結果は GET /reservations/{id} で確認してください。',
    fromGateway: 'ゲートウェイからの {status}',
    replay: '保存済みのレスポンス',
    noReplay: '新しいレスポンス',
    keptField: 'このフォームは再送に備えて id を残したため、以前の予約を指している可能性があります。新しいリクエストを送る前に確認してください。',
    namesEarlier: '結果が確定していない予約リクエストがあります。このフォームが指しているのは、それとは別の予約です。',
    restored: '再読み込みの前に送ったリクエストを復元しました。反映されている可能性があるため、内容を変えずに再送してください。',
  },
}[language];

// Execute appears below a long form, often outside the window.
ui.addEventListener('click', ({ target }) => {
  const operation = target.closest('.try-out__btn')?.closest('.opblock');
  setTimeout(() => operation?.querySelector('.execute')?.scrollIntoView({ block: 'nearest' }));
}, true);

// A browser sends nothing if a header has a character outside Latin-1.
function unsendableHeader(headers = {}) {
  return Object.keys(headers).find((name) => {
    try {
      new Headers({ [name]: headers[name] });
      return false;
    } catch {
      return true;
    }
  });
}

// A request that the browser cannot send must not replace an unfinished one.
function interceptors({ pathName, method, requestInterceptor }) {
  let onResponse;
  return {
    requestInterceptor(request) {
      if (!unsendableHeader(request.headers)) onResponse = beginRequest(pathName, method, request);
      return requestInterceptor(request);
    },
    responseInterceptor: (response) => onResponse(response),
  };
}

// Writes the prefilled values of one operation into the store of Swagger UI.
function fillIn({ pathMethod, parameters, specSelectors, specActions }) {
  const form = formOf(...pathMethod);
  for (const parameter of parameters) {
    const value = prefillOf(form, parameter.get('name'));
    const shown = specSelectors.parameterWithMetaByIdentity(pathMethod, parameter).get('value') ?? '';
    if (value !== undefined && value !== shown) specActions.changeParamByIdentity(pathMethod, parameter, value || null);
  }
}

// What the user must know about the prefilled values before Execute.
function remarkOn(form, path) {
  if (form.isRestored) return TEXTS.restored;
  if (!path.includes('{id}')) return '';
  if (form.skipped.has('id') && !('id' in form.edited)) return TEXTS.keptField;
  return namesEarlier(form) ? TEXTS.namesEarlier : '';
}

function prefilling({ React, fn: { execute } }) {
  const FormContext = React.createContext();
  return {
    fn: { execute: (request) => execute({ ...request, ...interceptors(request) }) },
    wrapComponents: {
      parameters: (Parameters) => (props) => {
        const form = formOf(...props.pathMethod);
        const [remark, setRemark] = React.useState('');
        const refill = () => {
          fillIn(props);
          setRemark(remarkOn(form, props.pathMethod[0]));
        };
        React.useEffect(() => {
          refill();
          prefills.addEventListener('change', refill);
          return () => prefills.removeEventListener('change', refill);
        });
        // Only the user causes this event. Swagger UI also calls `onChange` by itself, and only after a pause in the typing.
        const onInput = ({ target }) => {
          const name = target.matches('.body-param__text') ? BODY : target.closest('[data-param-name]')?.dataset.paramName;
          if (name) form.edited[name] = target.value;
          if (name === 'id') refill();
        };
        const onResetClick = (pathMethod) => {
          const value = resetBody(form);
          props.onResetClick(pathMethod);
          if (value) props.oas3Actions.setRequestBodyValue({ value, pathMethod });
        };
        const note = remark && React.createElement('p', { className: 'earlier-reservation', role: 'status', lang: language }, remark);
        return React.createElement(FormContext.Provider, { value: form },
          React.createElement('div', { onInput }, React.createElement(Parameters, { ...props, onResetClick }), note));
      },
      // After folding, Swagger UI would put its example into a body that the user has emptied.
      RequestBodyEditor: (Editor) => (props) => {
        const defaultValue = React.useContext(FormContext)?.edited[BODY] ?? props.defaultValue;
        return React.createElement(Editor, { ...props, defaultValue });
      },
    },
  };
}

// Wraps the input of each parameter. Its description is the name of the parameter.
const newKeyButton = () => ({
  wrapComponents: {
    JsonSchemaForm: (Input, { React }) => (props) => {
      const { description: name, disabled, onChange } = props;
      const button = name === 'Idempotency-Key' && !disabled
        && React.createElement('button', { type: 'button', className: 'btn new-key', onClick: () => onChange(newKey()) }, 'New key');
      return React.createElement(React.Fragment, null, React.createElement(Input, props), button);
    },
  },
});

// Folds the documented errors, and after Execute all documented responses.
const folds = () => ({
  wrapComponents: {
    responses: (Responses, { React }) => (props) => {
      const [isOpen, setOpen] = React.useState(false);
      const executed = props.tryItOutResponse?.get('status') !== undefined;
      const className = `${isOpen ? '' : 'folded'} ${executed ? 'executed' : ''}`;
      const label = `${isOpen ? 'Hide' : 'Show'} ${executed ? 'all responses' : 'the errors'}`;
      const onClick = () => setOpen(!isOpen);
      const button = { type: 'button', className: 'btn fold', 'aria-expanded': isOpen, onClick };
      // A translator replaces text nodes. React would update the old ones, so the first status would stay.
      return React.createElement('div', { className, translate: 'no' },
        React.createElement(Responses, props), React.createElement('button', button, label));
    },
  },
});

// Neither a gateway's error nor its login page tells whether the service has acted, on this attempt or an earlier one.
function isAnswered(response) {
  const status = response?.get('status');
  if (status === 202) return Boolean(parseJson(response.get('text'))?.id);
  if (status < 400) return [204, 304].includes(status) || /json/i.test(response.getIn(['headers', 'content-type']));
  return Boolean(response && problemCode(response.get('text')));
}

// What to do after a problem of the service that leaves the request open. A new key could then book twice.
function retryAdvice(response) {
  const text = response.get('text');
  return problemCode(text) && { same_key: TEXTS.sameKey, ask: TEXTS.ask }[JSON.parse(text).retry];
}

function describeFailure(request) {
  const header = unsendableHeader(request?.toJS().headers);
  if (header) return TEXTS.notSent.replace('{header}', header);
  return TEXTS.noResponse + TEXTS.sameTab;
}

// `link` makes a link of a problem's code.
function describeResponse(response, request, hasKey, link) {
  const status = response?.get('status');
  if (!status) return response?.get('error') ? describeFailure(request) : '';
  if (!isAnswered(response)) return `${TEXTS.fromGateway.replace('{status}', status)} · ${describeFailure(request)}`;
  // A read tells nothing about a change, and a resend would restart a creation that was given up.
  if (status === 202 && request?.get('method') === 'POST') return `202 · ${TEXTS.accepted}`;
  const isReplay = String(response.getIn(['headers', 'idempotent-replayed'])) === 'true';
  const replay = isReplay ? TEXTS.replay : hasKey && TEXTS.noReplay;
  const advice = retryAdvice(response);
  const remark = advice ? advice + TEXTS.sameTab : replay;
  const code = status >= 400 && problemCode(response.get('text'));
  return [status, code && link(code), remark].filter(Boolean).flatMap((part) => [' · ', part]).slice(1);
}

// The response appears below the window, so one line beside Execute gives its status.
const resultLine = () => ({
  wrapComponents: {
    execute: (Execute, { React }) => (props) => {
      const response = props.specSelectors.responseFor(props.path, props.method);
      const form = formOf(props.path, props.method);
      const [, redraw] = React.useReducer((count) => count + 1, 0);
      const markOutdated = () => {
        form.outdated = response;
        redraw();
      };
      const onExecute = () => {
        markOutdated();
        props.onExecute?.();
      };
      // Each click validates the form. An invalid one sends nothing, so the advice to retry still holds.
      const validateParams = (...which) => {
        if (isAnswered(response) && !retryAdvice(response)) markOutdated();
        return props.specActions.validateParams(...which);
      };
      const hasKey = props.operation.get('parameters')?.some((parameter) => parameter.get('name') === 'Idempotency-Key');
      const request = props.specSelectors.mutatedRequestFor(props.path, props.method);
      // A new tab leaves the forms as they are.
      const link = (code) => React.createElement('a', { key: code, href: `${root}problems/${encodeURIComponent(code)}`, target: '_blank' }, code);
      const text = response === form.outdated ? '' : describeResponse(response, request, hasKey, link);
      return React.createElement(React.Fragment, null,
        React.createElement(Execute, { ...props, onExecute, specActions: { ...props.specActions, validateParams } }),
        React.createElement('output', { className: 'result-line', translate: 'no', lang: language }, text));
    },
  },
});

// The document sorts fields by name. An example is easier to read in this order.
const FIRST_FIELDS = ['item_code', 'quantity', 'reserved_by', 'client_reference', 'starts_at', 'ends_at'];
function reorderExamples(spec) {
  const position = ([name]) => FIRST_FIELDS.indexOf(name) + 1 || 99;
  const reorder = (fields) => Object.fromEntries(Object.entries(fields).sort((one, other) => position(one) - position(other)));
  for (const name of ['CreateReservation', 'EnsureReservation', 'ChangeReservation']) {
    const schema = spec.components.schemas[name];
    schema.example &&= reorder(schema.example);
  }
}

// The order of the steps. The other operations follow.
const FIRST = ['createReservation', 'getIdempotencyKey', 'changeReservation', 'getBooking',
  'ensureReservation', 'getReservation', 'cancelOrder'];
const place = (entry) => FIRST.indexOf(entry.getIn(['operation', 'operationId'])) + 1 || 99;

// An order number is used up for good, so each visit gets its own.
function renumberOrders(spec) {
  const { CreateReservation, EnsureReservation, CancelOrder } = spec.components.schemas;
  const order = `order-${Math.random().toString(36).slice(2, 10)}`;
  delete CreateReservation.example.client_reference;
  // With a mapping, the server knows a request that fits it.
  const fitting = JSON.parse(document.body.dataset.example);
  if (fitting) [CreateReservation.example, EnsureReservation.example] = [fitting, { ...fitting }];
  EnsureReservation.example.client_reference = order;
  CancelOrder.example = { client_reference: '' };
}

// Swagger UI begins each form with its examples. A new key or order number would book a second time.
function showUnfinished(spec) {
  for (const { path, method, sent } of restoreUnfinished()) {
    const { parameters = [], requestBody } = spec.paths[path]?.[method] ?? {};
    const key = parameters.find(({ name }) => name === 'Idempotency-Key');
    if (key) key.schema.example = sent['Idempotency-Key'];
    for (const content of Object.values(requestBody?.content ?? {})) content.example = parseJson(sent[BODY]) ?? sent[BODY];
  }
}

const root = new URL('..', import.meta.url).href;
fetch(`${root}openapi.json`).then((response) => response.json()).then((spec) => {
  spec.servers = [{ url: root.replace(/\/$/, '') }];
  const [summary, ...more] = spec.info.description.split(/(?<=\.) /);
  spec.info.description =
    `<details><summary>${summary} Read how.</summary>\n\n${more.join(' ')}\n\n</details>`;
  renumberOrders(spec);
  reorderExamples(spec);
  // Only this page regroups the operation: generated SDKs name their classes after the tags.
  spec.paths['/idempotency-keys/{key}'].get.tags = ['Reservations'];
  spec.tags.find(({ name }) => name === 'Idempotency').description = 'Read how the server treats keys.';
  for (const path of Object.values(spec.paths)) {
    for (const operation of Object.values(path)) {
      for (const parameter of operation.parameters || []) {
        if (parameter.name === 'Idempotency-Key') parameter.schema.example = newKey();
        if (['id', 'If-Match'].includes(parameter.name)) {
          delete parameter.example;
          delete parameter.schema.example;
        }
      }
    }
  }
  showUnfinished(spec);
  SwaggerUIBundle({
    domNode: ui, spec, plugins: [prefilling, newKeyButton, folds, resultLine],
    operationsSorter: (one, other) => place(one) - place(other),
    deepLinking: true, persistAuthorization: true, displayRequestDuration: true,
  });
}).catch(() => { ui.textContent = 'The API description could not be loaded.'; });

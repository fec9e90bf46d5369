// Starts Swagger UI, and adds what the steps of the page need.
/* global SwaggerUIBundle */
const newKey = () => '"' + (crypto.randomUUID ? crypto.randomUUID() : Date.now() + '-' + Math.random().toString(36).slice(2)) + '"';
const ui = document.getElementById('ui');
document.querySelector('.try details').open = matchMedia('(min-width: 1100px)').matches;

// Execute appears below a long form, often outside the window.
ui.addEventListener('click', ({ target }) => {
  const operation = target.closest('.try-out__btn')?.closest('.opblock');
  setTimeout(() => operation?.querySelector('.execute')?.scrollIntoView({ block: 'nearest' }));
}, true);

// The last reservation and key, by the names of the fields that they fill in.
const last = {};
let lastOrder;
const filledIn = new Set();
const versions = new Map();

// A replay repeats the ETag of its first response, although the reservation may have changed since.
function newestEtag({ body, headers }) {
  const [known, updatedAt] = [versions.get(body.id), Date.parse(body.updated_at)];
  const isOutdated = String(headers['idempotent-replayed']) === 'true' && updatedAt < known?.updatedAt;
  if (!isOutdated) versions.set(body.id, { etag: headers.etag, updatedAt });
  return versions.get(body.id).etag;
}

function remember(response) {
  if (response.ok && response.body?.id && response.headers.etag) {
    Object.assign(last, { id: response.body.id, 'If-Match': newestEtag(response) });
    lastOrder = response.body.client_reference ?? lastOrder;
    [...Object.values(last), lastOrder].forEach((value) => value && filledIn.add(value));
    ui.dispatchEvent(new Event('reservation'));
  }
  return response;
}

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

// The key comes from the request, so that its state can be read before the response arrives.
function rememberKey(request) {
  const key = request.method === 'POST' && request.headers['Idempotency-Key'];
  if (key && !unsendableHeader(request.headers)) {
    last.key = key.replace(/^"([\w-]+)"$/, '$1');
    filledIn.add(last.key);
    ui.dispatchEvent(new Event('reservation'));
  }
  return request;
}

// Wraps the input of each parameter. Its description is the name of the parameter.
const fields = () => ({
  wrapComponents: {
    JsonSchemaForm: (Input, { React }) => (props) => {
      const { description: name, value, disabled, onChange } = props;
      const fillIn = () => {
        if (last[name] && (!value || filledIn.has(value))) onChange(last[name]); // what the user typed stays
      };
      React.useEffect(fillIn, []);
      React.useEffect(() => {
        ui.addEventListener('reservation', fillIn);
        return () => ui.removeEventListener('reservation', fillIn);
      });
      const button = name === 'Idempotency-Key' && !disabled
        && React.createElement('button', { type: 'button', className: 'btn new-key', onClick: () => onChange(newKey()) }, 'New key');
      return React.createElement(React.Fragment, null, React.createElement(Input, props), button);
    },
    // Only the body of a cancellation has nothing but an order number.
    RequestBodyEditor: (Editor, { React }) => (props) => {
      const fillIn = () => {
        const [, number] = /^\{\s*"client_reference":\s*("(?:[^"\\]|\\["\\])*")\s*\}$/.exec(props.value) ?? [];
        const body = JSON.stringify({ client_reference: lastOrder }, null, 2);
        const isOurs = [...filledIn].some((value) => JSON.stringify(value) === number);
        if (lastOrder && isOurs && body !== props.value) props.onChange(body);
      };
      React.useEffect(fillIn, [Boolean(props.value)]);
      React.useEffect(() => {
        ui.addEventListener('reservation', fillIn);
        return () => ui.removeEventListener('reservation', fillIn);
      });
      return React.createElement(Editor, props);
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

function problemCode(response) {
  try {
    const { code } = JSON.parse(response.get('text'));
    return typeof code === 'string' ? code : undefined;
  } catch {
    return undefined; // a gateway may send any text
  }
}

function describeFailure(request, hasKey) {
  const header = unsendableHeader(request?.toJS().headers);
  if (header) return `This attempt was not sent. Use only ASCII characters in ${header}.`;
  const reload = hasKey ? ' Do not reload, because that makes a new key.' : '';
  return `No response. It may have taken effect, so send it again unchanged.${reload}`;
}

function describeResponse(response, request, hasKey) {
  const status = response?.get('status');
  if (!status) return response?.get('error') ? describeFailure(request, hasKey) : '';
  const isReplay = String(response.getIn(['headers', 'idempotent-replayed'])) === 'true';
  const replay = isReplay ? 'a replay of the stored response' : hasKey && 'not a replay';
  return [status, status >= 400 && problemCode(response), replay].filter(Boolean).join(' · ');
}

// The response appears below the window, so one line beside Execute gives its status.
const resultLine = () => ({
  wrapComponents: {
    execute: (Execute, { React }) => (props) => {
      const response = props.specSelectors.responseFor(props.path, props.method);
      // Swagger UI keeps a response until the next one arrives.
      const [outdated, setOutdated] = React.useState();
      const onExecute = () => {
        setOutdated(response);
        props.onExecute?.();
      };
      // Each click validates the form. An invalid one sends nothing, so the warning for no response still holds.
      const validateParams = (...which) => {
        if (response?.get('status')) setOutdated(response);
        return props.specActions.validateParams(...which);
      };
      const hasKey = props.operation.get('parameters')?.some((parameter) => parameter.get('name') === 'Idempotency-Key');
      const request = props.specSelectors.mutatedRequestFor(props.path, props.method);
      const text = response === outdated ? '' : describeResponse(response, request, hasKey);
      return React.createElement(React.Fragment, null,
        React.createElement(Execute, { ...props, onExecute, specActions: { ...props.specActions, validateParams } }),
        React.createElement('output', { className: 'result-line', translate: 'no' }, text));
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
  'ensureReservation', 'cancelOrder'];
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
  CancelOrder.example = { client_reference: order };
  filledIn.add(order);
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
  SwaggerUIBundle({
    domNode: ui, spec, plugins: [fields, folds, resultLine], requestInterceptor: rememberKey, responseInterceptor: remember,
    operationsSorter: (one, other) => place(one) - place(other),
    deepLinking: true, persistAuthorization: true, displayRequestDuration: true,
  });
}).catch(() => { ui.textContent = 'The API description could not be loaded.'; });

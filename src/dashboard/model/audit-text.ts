import type { AuditEntry } from '../../api/dashboard/access.ts'

/** The last word of an audited action, as something that has happened. */
const PAST_TENSES = new Map(
  Object.entries({
    add: 'added',
    create: 'created',
    deploy: 'deployed',
    kill: 'killed',
    pause: 'paused',
    pull: 'pulled',
    remove: 'removed',
    restart: 'restarted',
    resume: 'resumed',
    rollback: 'rolled back',
    scale: 'scaled',
    start: 'started',
    stop: 'stopped',
    test: 'tested',
    update: 'updated',
  }),
)
/** Actions that do not read as a verb and its object, with `%` for the object. */
const PHRASES = new Map(
  Object.entries({
    'alert add': 'added the channel %',
    'alert remove': 'removed the channel %',
    'alert test': 'tested the channel %',
    'backup create': 'started a backup %',
    'backup restore': 'started a restore %',
    'dashboard invite': 'invited %',
    'dashboard sign-in': 'signed in from %',
    'dashboard sign-out': 'signed out',
    'exec create': 'prepared a command in the container %',
    'exec start': 'ran a command in a container',
    'task terminal': 'opened a terminal in %',
  }),
)

/** An entry of the audit log as a sentence about its `Who`. @param name of the object, if its id is known */
export function auditText({ Action, Object: id, Via, Status }: AuditEntry, name: string | undefined): string {
  const object = name ?? id.replace(/^([0-9a-f]{12})[0-9a-f]{52,}$/, '$1')
  const via = `via ${Via.endsWith('dashboard') ? 'dashboard' : Via}`
  const asked = `${Action} ${object}`.trim()
  if (Status >= 400)
    return `${Status === 401 || Status === 403 ? 'was refused' : 'failed at'} ${asked}, ${via} (status ${Status})`
  const [, noun, verb = ''] = /^(.+) (\S+)$/.exec(Action) ?? []
  const past = PAST_TENSES.get(verb)
  const phrase = PHRASES.get(Action) ?? (past === undefined ? `requested ${Action} %` : `${past} the ${noun} %`)
  return `${phrase.replace('%', () => object).trim()}, ${via}`
}

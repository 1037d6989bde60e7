import type { ComponentChild, VNode } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Session } from '../../api/dashboard/access.ts'
import type { LoadRange } from '../../api/dashboard/load-ranges.ts'
import { SIGN_ON_PATH } from '../../api/engine/access-json.ts'
import { FEATURE_VIEWS } from '../../features/page.ts'
import { overviewOf } from '../model/overview.ts'
import { outageHeadline, groupTroubles } from '../model/troubles.ts'
import { readViewAddress } from '../model/view-address.ts'
import { duration, sentence } from '../model/format.ts'
import { DashboardContext, linkTo, useDashboard, useHasRole, usePoll, type Views } from './dashboard.ts'
import type { LiveFeed } from './live-feed.ts'
import { Dialog } from './dialog.tsx'
import { Button, Heading, Icon, Mark, Missing, type IconName } from './components.tsx'
import { request, signOut } from './session.ts'
import { ClusterView } from './views/cluster.tsx'
import { EventsView } from './views/events.tsx'
import { LogsView } from './views/logs.tsx'
import { NodeView } from './views/node.tsx'
import { ConfigView, SecretsView } from './views/secrets.tsx'
import { ServiceView } from './views/service.tsx'
import { ServicesView } from './views/services.tsx'
import { StackFileView } from './views/stack-editor.tsx'
import { StacksView, StackView } from './views/stack.tsx'
import { TaskView } from './views/task.tsx'

const TICK_MS = 1_000
const NOTICE_MS = 12_000
const TROUBLES_POLL_MS = 2_000
/** Entries of the menu whose data only administrators get, and only from a manager. */
const FOR_ADMINS = ['volumes', 'access']
const VIEWS: Views = {
  '': [ClusterView, ''],
  node: [NodeView, ''],
  stacks: [StacksView, 'stacks'],
  stack: [StackView, 'stacks'],
  'stack-file': [StackFileView, 'stacks'],
  services: [ServicesView, 'services'],
  service: [ServiceView, 'services'],
  task: [TaskView, 'services'],
  logs: [LogsView, 'logs'],
  secrets: [SecretsView, 'secrets'],
  config: [ConfigView, 'secrets'],
  events: [EventsView, 'events'],
  ...FEATURE_VIEWS,
}
const MENU: readonly (readonly [view: string, text: string, icon: IconName])[] = [
  ['', 'Cluster', 'cluster'],
  ['stacks', 'Stacks', 'stacks'],
  ['services', 'Services', 'services'],
  ['volumes', 'Volumes', 'volumes'],
  ['routes', 'Routes', 'routes'],
  ['secrets', 'Secrets', 'secrets'],
  ['logs', 'Logs', 'logs'],
  ['alerts', 'Alerts', 'alerts'],
  ['events', 'Events', 'events'],
  ['access', 'Access', 'access'],
]

export function App({ session, feed }: { readonly session: Session; readonly feed: LiveFeed }): VNode {
  const [, setRenders] = useState(0)
  const [dialog, showDialog] = useState<ComponentChild>(undefined)
  const [notice, setNotice] = useState<{ readonly text: string; readonly isError: boolean; readonly atMs: number }>()
  const [range, setRange] = useState<LoadRange>('1h')
  const [farewell, setFarewell] = useState<string>()
  const main = useRef<HTMLElement>(null)
  useLayoutEffect(() => {
    const render = (): void => setRenders(count => count + 1)
    feed.onChange = render
    addEventListener('hashchange', render)
    setInterval(render, TICK_MS)
  }, [])
  const { view, name } = readViewAddress(location.hash)
  useEffect(() => {
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [view, name])
  const { state } = feed
  const nowMs = feed.nowMs()
  const troubles = usePoll(session, feed.isSignedOut ? undefined : '/shoal/troubles', TROUBLES_POLL_MS)
  const isStale = (feed.outage ?? state.stale) !== undefined
  const { overview, troubleGroups } = useMemo(() => {
    const open = troubles.value?.Troubles ?? []
    const overview = overviewOf(state, nowMs, open, isStale)
    return { overview, troubleGroups: groupTroubles(overview, open) }
  }, [state.revision, Math.floor(nowMs / TICK_MS), troubles.value, isStale])
  const count = troubleGroups.length
  useEffect(() => {
    document.title = count > 0 ? `(${count}) Shoal` : 'Shoal'
  }, [count])
  if (feed.isSignedOut) return <SignedOut reason={farewell ?? 'this session has ended'} />
  const showNotice = (text: string, isError = false): void => setNotice({ text, isError, atMs: feed.nowMs() })
  const [View, menu] = (Object.hasOwn(VIEWS, view) ? VIEWS[view] : undefined) ?? [
    () => <Missing what="such view" />,
    '',
  ]
  return (
    <DashboardContext.Provider
      value={{
        session,
        feed,
        state,
        overview,
        troubles,
        troubleGroups,
        isStale,
        range,
        setRange,
        nowMs,
        showDialog,
        showNotice,
      }}
    >
      <Sidebar current={menu} onSignedOut={setFarewell} />
      <main ref={main} tabIndex={-1} class={isStale ? 'stale' : ''}>
        {view !== '' && <OutageBar />}
        <Banner />
        {state.info?.role === 'none' ? (
          <Heading title={`${state.info.hostname} is not in a cluster`} text="Create one with: docker swarm init" />
        ) : state.hasRows &&
          FOR_ADMINS.includes(menu) &&
          (session.Role !== 'admin' || state.info?.role !== 'manager') ? (
          <Heading title="This view is for administrators, at a manager" />
        ) : state.hasRows ? (
          <View key={`${view}/${name}`} name={name} />
        ) : (
          <Heading title="Connecting…" />
        )}
        <div class="notices" role="status">
          {notice !== undefined && nowMs - notice.atMs < NOTICE_MS && (
            <p class={notice.isError ? 'failure' : ''}>{sentence(notice.text)}</p>
          )}
        </div>
      </main>
      {dialog}
    </DashboardContext.Provider>
  )
}

interface SignOutProps {
  /** Called with the text for the page that follows. */
  readonly onSignedOut: (farewell: string) => void
}

function Sidebar({ current, onSignedOut }: SignOutProps & { readonly current: string }): VNode {
  const { session, state, troubleGroups, isStale } = useDashboard()
  const isAdmin = useHasRole('admin')
  const isAtManager = useHasRole('viewer')
  const isShown = (view: string): boolean => (FOR_ADMINS.includes(view) ? isAdmin : view !== 'routes' || isAtManager)
  return (
    <header class="rail">
      <a class="brand" href={linkTo('')}>
        <img src="icon.svg" alt="" width={24} height={24} />
        shoal
      </a>
      <nav aria-label="Views">
        {MENU.filter(([view]) => isShown(view)).map(([view, text, icon]) => (
          <a key={view} href={linkTo(view)} aria-current={view === current ? 'page' : undefined}>
            <Icon name={icon} />
            {text}
            {view === '' && troubleGroups.length > 0 && (
              <b class={troubleGroups[0]?.isSevere ? 'badge severe' : 'badge'}>{troubleGroups.length}</b>
            )}
          </a>
        ))}
      </nav>
      <div class="session">
        <span class={`mark ${isStale ? 'pending' : 'running'}`} />
        <div>
          <b>{isStale ? 'Not live' : `Live from ${state.info?.hostname ?? '…'}`}</b>
          <small>
            {session.Name}, {session.Role}
          </small>
        </div>
        <SignOut onSignedOut={onSignedOut} />
      </div>
    </header>
  )
}

function SignOut({ onSignedOut }: SignOutProps): VNode {
  const { session, feed, showDialog } = useDashboard()
  const submit = async (): Promise<void> => {
    // Otherwise the feed would reconnect, and leave a refused sign-in in the audit log.
    feed.isSignedOut = true
    await signOut(session).then(
      () => onSignedOut('you have signed out'),
      (error: Error) => onSignedOut(`this tab has forgotten the session, but failed to revoke it: ${error.message}`),
    )
  }
  const dialog = (
    <Dialog title="Sign out?" action="Sign out" onSubmit={submit}>
      <p>If you came by an invitation, its link stops working too, for everyone who has it.</p>
    </Dialog>
  )
  return <Button onClick={() => showDialog(dialog)}>Sign out…</Button>
}

/**
 * A bar that names the services and nodes that are down. The cluster page omits it, because its headline reports the
 * outage.
 */
function OutageBar(): VNode | null {
  const { troubleGroups } = useDashboard()
  const headline = outageHeadline(troubleGroups)
  if (headline === undefined) return null
  const names = troubleGroups
    .filter(group => group.class === 'service-down' || group.class === 'node-down')
    .map(({ summary, troubles }) => summary?.service.name ?? troubles[0]?.Subject.Name)
  const [worst] = troubleGroups
  return (
    <a class="outage-bar" href={linkTo('')}>
      <Mark phase="failed" />
      <b>{headline}</b>
      <span>{worst?.class === 'no-leader' ? worst.title : names.join(', ')}</span>
    </a>
  )
}

/** Warns when the data is stale or comes from a worker, so that it is not mistaken for the cluster's current state. */
function Banner(): VNode | null {
  const { feed, state, troubleGroups, nowMs } = useDashboard()
  const staleness = feed.outage ?? state.stale
  const isReasonListed = feed.outage === undefined && troubleGroups[0]?.class === 'no-leader'
  if (staleness !== undefined)
    return (
      <p class="banner" role="alert">
        <b>As of {duration(nowMs - staleness.sinceMs)} ago.</b>{' '}
        {isReasonListed ? 'This page shows the last known state.' : sentence(staleness.reason)}
      </p>
    )
  if (state.info?.role !== 'worker') return null
  return (
    <p class="banner">
      <b>{state.info.hostname} is a worker,</b> and knows only its own tasks. For the whole cluster, open the dashboard
      on a manager: {state.info.managers.join(', ')}.
    </p>
  )
}

export function SignedOut({ reason }: { readonly reason: string }): VNode | null {
  const [hasSignOn, setHasSignOn] = useState<boolean>()
  useEffect(() => {
    request(undefined, 'GET', SIGN_ON_PATH).then(
      ({ IsOn }) => setHasSignOn(IsOn),
      () => setHasSignOn(false),
    )
  }, [])
  if (hasSignOn === undefined) return null
  return (
    <main class="signed-out">
      <h1>{hasSignOn ? 'Sign in' : 'Open a new link'}</h1>
      <p>{sentence(reason)}</p>
      {hasSignOn && (
        <p>
          <a class="button primary" href={`${SIGN_ON_PATH}/start`}>
            Sign in with single sign-on
          </a>
        </p>
      )}
      <p>
        Run <code>shoal dashboard</code> for a link, or ask an administrator for an invitation.
      </p>
    </main>
  )
}

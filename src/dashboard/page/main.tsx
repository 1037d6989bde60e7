/** The dashboard's page. deploy/package/page.mjs bundles it. */
import { render } from 'preact'
import { App, SignedOut } from './app.tsx'
import { guardDrafts } from './drafts.ts'
import { LiveFeed } from './live-feed.ts'
import { hasToken, signIn } from './session.ts'

const root = document.getElementById('app') ?? document.body
// A new link that is pasted into this tab does not load the page by itself.
addEventListener('hashchange', () => hasToken() && location.reload())
guardDrafts()
signIn().then(
  session => render(<App session={session} feed={new LiveFeed(session)} />, root),
  (error: Error) => render(<SignedOut reason={error.message} />, root),
)

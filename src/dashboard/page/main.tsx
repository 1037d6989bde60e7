/** The dashboard's page. deploy/package/page.mjs bundles it. */
import { render } from 'preact'
import { App, SignedOut } from './app.tsx'
import { guardDrafts } from './drafts.ts'
import { LiveFeed } from './live-feed.ts'
import { hasToken, signIn } from './session.ts'

const root = document.getElementById('app') ?? document.body
// Pasting a new sign-in link into this tab changes only the hash, so reload to use it.
addEventListener('hashchange', () => hasToken() && location.reload())
guardDrafts()
signIn().then(
  session => render(<App session={session} feed={new LiveFeed(session)} />, root),
  (error: Error) => render(<SignedOut reason={error.message} />, root),
)

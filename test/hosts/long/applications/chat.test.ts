/** The chat with SQLite and WebSockets, from deploy/examples, on a cluster. */
import { CHAT } from '../../../support/applications/examples.ts'
import { journey } from './journey.ts'

journey(CHAT, 'shoal')

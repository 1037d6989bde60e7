/** WordPress with nginx and MariaDB, from deploy/examples, on a cluster. */
import { WORDPRESS } from '../../../support/applications/examples.ts'
import { journey } from './journey.ts'

journey(WORDPRESS, 'shoal')

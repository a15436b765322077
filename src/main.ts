#!/usr/bin/env node
/** The entry point of the `kvorum` executable. */

import { runProcess } from './commands/run.ts';

void runProcess();

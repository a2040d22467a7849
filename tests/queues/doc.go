// Package queues runs real producers and workers of seven libraries on an undivided cluster whose leader dies again
// and again, and counts their jobs: those never done, those done twice, failed pushes, and workers that exited.
// tests/clients/README.md says how to run it.
//
// Each program in testdata takes a role, a port and a database. As "produce" it reads lines of a job's number and its
// delay in seconds, and answers each with "pushed N" or "failed N WHY". As "work" it prints "done N" for each job.
package queues

/* The programs for trees of files and archives. They are part of shoal-monitor: its first argument selects one. */
#ifndef SHOAL_PROGRAMS_H
#define SHOAL_PROGRAMS_H
int pack_main(int argc, char **argv);
int pack_body_main(int argc, char **argv);
int usage_main(int argc, char **argv);
int changes_main(int argc, char **argv);
int survey_main(int argc, char **argv);
int list_main(int argc, char **argv);
int remove_main(int argc, char **argv);
int unpack_main(int argc, char **argv);
int unpack_body_main(int argc, char **argv);
int unpack_file_main(int argc, char **argv);
int pipe_main(int argc, char **argv);
int join_main(int argc, char **argv);
#endif

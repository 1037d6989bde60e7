// A program as people write them with Docker's Go SDK: options without a value, answers that are closed unread. It uses
// the daemon of DOCKER_HOST and the registry of REGISTRY, prints what it sees, and ends with the first error.
package main

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sort"
	"strings"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"
)

const dockerfile = "FROM busybox\nRUN echo built > /built\nCMD [\"sh\", \"-c\", \"cat /built; exec sleep 1000\"]\n"

func main() {
	ctx := context.Background()
	// Two networks at creation take API 1.44; the SDK itself is older.
	docker, err := client.NewClientWithOpts(client.FromEnv, client.WithVersion("1.44"))
	check("connect", err)
	defer docker.Close()
	pushed := os.Getenv("REGISTRY") + "/go:1"
	images(ctx, docker, pushed)
	containers(ctx, docker, pushed)
	cleanUp(ctx, docker)
}

func images(ctx context.Context, docker *client.Client, pushed string) {
	built, err := docker.ImageBuild(ctx, buildContext(), types.ImageBuildOptions{Tags: []string{"go:built", pushed}})
	check("build", err)
	lines := follow("build", built.Body)
	fmt.Println("build:", strings.Contains(lines, "Successfully tagged go:built"))

	answer, err := docker.ImagePush(ctx, pushed, types.ImagePushOptions{})
	check("push", err)
	fmt.Println("push:", strings.Contains(follow("push", answer), "digest: sha256:"))

	answer, err = docker.ImageSave(ctx, []string{"go:built"})
	check("save", err)
	saved, err := io.ReadAll(answer)
	check("save", err)
	for _, name := range []string{"go:built", pushed} {
		_, err = docker.ImageRemove(ctx, name, types.ImageRemoveOptions{})
		check("remove "+name, err)
	}
	loaded, err := docker.ImageLoad(ctx, bytes.NewReader(saved), true)
	check("load", err)
	loaded.Body.Close()
	image, _, err := docker.ImageInspectWithRaw(ctx, "go:built")
	check("inspect what was loaded", err)
	fmt.Println("load:", image.RepoTags)

	_, err = docker.ImageRemove(ctx, "go:built", types.ImageRemoveOptions{PruneChildren: true})
	check("remove what was loaded", err)
	answer, err = docker.ImagePull(ctx, pushed, types.ImagePullOptions{})
	check("pull", err)
	follow("pull", answer)
	image, _, err = docker.ImageInspectWithRaw(ctx, pushed)
	check("inspect what was pulled", err)
	fmt.Println("pull:", image.RepoTags)
}

func containers(ctx context.Context, docker *client.Client, image string) {
	listening, stop := context.WithCancel(ctx)
	defer stop()
	only := filters.NewArgs(filters.Arg("type", "container"), filters.Arg("container", "go"))
	messages, failures := docker.Events(listening, types.EventsOptions{Filters: only})

	endpoints := map[string]*network.EndpointSettings{}
	for _, name := range []string{"go-a", "go-b"} {
		_, err := docker.NetworkCreate(ctx, name, types.NetworkCreate{})
		check("create the network "+name, err)
		endpoints[name] = nil
	}
	created, err := docker.ContainerCreate(
		ctx, &container.Config{Image: image}, nil, &network.NetworkingConfig{EndpointsConfig: endpoints}, nil, "go",
	)
	check("create", err)
	check("start", docker.ContainerStart(ctx, created.ID, types.ContainerStartOptions{}))
	state, err := docker.ContainerInspect(ctx, "go")
	check("inspect", err)
	joined := []string{}
	for name, endpoint := range state.NetworkSettings.Networks {
		joined = append(joined, fmt.Sprint(name, " ", endpoint.IPAddress != ""))
	}
	sort.Strings(joined)
	fmt.Println("networks:", joined)

	exec, err := docker.ContainerExecCreate(ctx, "go", types.ExecConfig{
		Cmd: []string{"sh", "-c", "echo out; echo err >&2; exit 3"}, AttachStdout: true, AttachStderr: true,
	})
	check("create an exec", err)
	attached, err := docker.ContainerExecAttach(ctx, exec.ID, types.ExecStartCheck{})
	check("start an exec", err)
	stdout, stderr := streams("exec", attached.Reader)
	attached.Close()
	ended, err := docker.ContainerExecInspect(ctx, exec.ID)
	check("inspect an exec", err)
	fmt.Printf("exec: %q %q %d\n", stdout, stderr, ended.ExitCode)

	check("kill", docker.ContainerKill(ctx, "go", ""))
	exits, errs := docker.ContainerWait(ctx, "go", "")
	select {
	case exit := <-exits:
		fmt.Println("wait:", exit.StatusCode)
	case err := <-errs:
		check("wait", err)
	}
	logs, err := docker.ContainerLogs(ctx, "go", types.ContainerLogsOptions{ShowStdout: true, ShowStderr: true})
	check("logs", err)
	stdout, _ = streams("logs", logs)
	fmt.Printf("logs: %q\n", stdout)
	check("remove", docker.ContainerRemove(ctx, "go", types.ContainerRemoveOptions{}))

	actions := []string{}
	for len(actions) == 0 || actions[len(actions)-1] != "destroy" {
		select {
		case message := <-messages:
			actions = append(actions, strings.Split(message.Action, ":")[0])
		case err := <-failures:
			check("events", err)
		}
	}
	fmt.Println("events:", actions)
}

func cleanUp(ctx context.Context, docker *client.Client) {
	_, err := docker.VolumeCreate(ctx, volume.VolumeCreateBody{})
	check("create a volume", err)
	_, err = docker.ContainersPrune(ctx, filters.Args{})
	check("prune containers", err)
	networks, err := docker.NetworksPrune(ctx, filters.Args{})
	check("prune networks", err)
	volumes, err := docker.VolumesPrune(ctx, filters.Args{})
	check("prune volumes", err)
	_, err = docker.ImagesPrune(ctx, filters.Args{})
	check("prune images", err)
	_, err = docker.BuildCachePrune(ctx, types.BuildCachePruneOptions{})
	check("prune the build cache", err)
	sort.Strings(networks.NetworksDeleted)
	fmt.Println("prune:", networks.NetworksDeleted, len(volumes.VolumesDeleted))
}

func buildContext() io.Reader {
	var buffer bytes.Buffer
	archive := tar.NewWriter(&buffer)
	check("context", archive.WriteHeader(&tar.Header{Name: "Dockerfile", Mode: 0o644, Size: int64(len(dockerfile))}))
	_, err := archive.Write([]byte(dockerfile))
	check("context", err)
	check("context", archive.Close())
	return &buffer
}

// Reads lines of progress to their end; one of them may be an error.
func follow(what string, answer io.ReadCloser) string {
	defer answer.Close()
	text := ""
	for lines := json.NewDecoder(answer); ; {
		var line struct{ Stream, Status, Error string }
		err := lines.Decode(&line)
		if err == io.EOF {
			return text
		}
		check(what, err)
		if line.Error != "" {
			check(what, fmt.Errorf("%s", line.Error))
		}
		text += line.Stream + line.Status + "\n"
	}
}

func streams(what string, framed io.Reader) (string, string) {
	var stdout, stderr bytes.Buffer
	_, err := stdcopy.StdCopy(&stdout, &stderr, framed)
	check(what, err)
	return stdout.String(), stderr.String()
}

func check(what string, err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", what, err)
		os.Exit(1)
	}
}
